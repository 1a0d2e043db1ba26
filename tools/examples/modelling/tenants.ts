// Keeps all keys of a tenant under one prefix, which the other recipes never see.
//
// A prefix delete is not atomic, so a transaction could add keys that its list has already passed.
// Every transaction therefore reads a marker, which is deleted first. One that has committed by
// then is in the list, and any other has a conflict, and finds the tenant gone.
import type { Client, EntriesOptions, InitialWatchOptions, Transaction } from "@dnd/client";
import type { Change, ItemWithValue, Synced } from "@dnd/client";
import { idText, key } from "./keys.ts";

/** What the recipes need. A client fits as well, if you have no tenants. */
export interface Store extends Pick<Client, "transact" | "entries"> {
  /** While it waits for a change, only its signal can end it. */
  watch<T>(options: Watch): AsyncIterable<Change<T, ItemWithValue<T>> | Synced>;
}
type Watch = InitialWatchOptions & { values: true; signal: AbortSignal };

const prefixOf = (id: string) => key("tenants", idText(id), "");
const markerOf = (id: string) => `${prefixOf(id)}%exists`; // key() cannot produce this name.

export async function createTenant(dnd: Client, id: string): Promise<void> {
  await dnd.transact((tx) => tx.put(markerOf(id), true));
}

/** Returns the number of keys that the tenant had. Call it again if it fails. */
export async function deleteTenant(dnd: Client, id: string): Promise<number> {
  await dnd.transact((tx) => tx.delete(markerOf(id)));
  return dnd.deletePrefix(prefixOf(id));
}

export function forTenant(dnd: Client, id: string): Store {
  const root = prefixOf(id);
  const add = <T>(name: T) => (typeof name === "string" ? root + name : name);
  const strip = <T extends object>(item: T): T =>
    "key" in item ? { ...item, key: String(item.key).slice(root.length) } : item;
  const narrow = ({ prefix = "", start, end, ...rest }: EntriesOptions = {}) => {
    return { ...rest, prefix: add(prefix), start: add(start), end: add(end) };
  };

  const wrap = (tx: Transaction): Transaction => ({
    get: (name, options) => tx.get(add(name), options),
    entry: async <T>(name: string, options = {}) => {
      const item = await tx.entry<T>(add(name), options);
      return item && strip(item);
    },
    list: (async (range, { guard }) => {
      const page = await tx.list(narrow(range), { guard: add(guard) });
      return { ...page, items: page.items.map(strip) };
    }) as Transaction["list"],
    put: (name, value, options) => tx.put(add(name), value, options),
    patch: (name, patch, options) => tx.patch(add(name), patch, options),
    delete: (name, options) => tx.delete(add(name), options),
    increment: (name, options) => tx.increment(add(name), options),
    touch: (name, options) => tx.touch(add(name), options),
  });

  const transact: Client["transact"] = (fn, options) =>
    dnd.transact(async (tx) => {
      if ((await tx.get(markerOf(id))) === undefined) {
        throw new Error(`The tenant ${JSON.stringify(id)} does not exist`);
      }
      return fn(wrap(tx));
    }, options);

  async function* read<T extends object>(open: () => AsyncIterable<T>): AsyncGenerator<T, void> {
    await transact(() => {}); // Without this check, a missing tenant would look like an empty one.
    for await (const item of open()) {
      yield strip(item);
    }
  }

  return {
    transact,
    entries: ((range) => read(() => dnd.entries(narrow(range)))) as Store["entries"],
    watch: <T>({ prefix = "", key, ...rest }: Watch) =>
      read(() => dnd.watch<T>({ ...rest, prefix: add(prefix), key: add(key) })),
  };
}
