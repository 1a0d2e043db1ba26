// What one call of the function of `transact()` has read and written. Values are kept as bytes, and
// decoded for each read, so that a change to an object that was read or put has no hidden effect.
import {
  checkArgument,
  checkKeyText,
  checkOperationFields,
  checkOptions,
  decodeValue,
  encodePatch,
  encodeValue,
  invalidArgument,
  type Item,
  type ItemWithValue,
  type Transaction,
  type TransactionListOptions,
  type TransactionPutOptions,
} from "@dnd/api";
import { nextIteration } from "@dnd/async";
import { checkListOptions, contains, listWithOwnWrites, type Range } from "./own_range.ts";
import { afterWrite, type RawItem, type Write } from "./own_writes.ts";

/** No key has this version. A node takes `keepTtl` only with a precondition, and this one holds. */
const NO_VERSION = "none";

/** How a workspace reads what is stored. Values are bytes. */
export interface StoredKeys {
  read(key: string): Promise<RawItem | undefined>;
  list(range: Range): AsyncIterable<RawItem>;
}

/** The private workspace of one attempt. */
export class Workspace {
  /** The version of each key that was read, or null if it was absent. */
  readonly versions: Map<string, string | null> = new Map();
  readonly writes: Write[] = [];
  /** A key that was still in use when the function ended. */
  abandonedKey: string | undefined;
  /** What the caller's function gets. */
  readonly #transaction: Transaction = {
    get: async <T>(key: string, options?: { raw?: boolean }) =>
      (await this.#entry<T>(key, options))?.value,
    entry: (key, options) => this.#entry(key, options),
    list: ((options, protection) => this.#list(options, protection)) as Transaction["list"],
    put: (key, value, options) => this.#put(key, value, options),
    delete: (key, options) => void this.#add({ op: "delete", key }, options),
    increment: (key, options) => void this.#add({ op: "increment", key }, options),
    patch: (key, patch, options) =>
      void this.#add({ op: "patch", key, value: encodePatch(patch) }, options),
    touch: (key, options) => void this.#add({ op: "touch", key }, options),
  };
  readonly #stored: StoredKeys;
  /** The stored state of each key that guards a list. */
  readonly #guards = new Map<string, RawItem | undefined>();
  readonly #lists: { guard: string; range: Range }[] = [];
  /** The version at which a list has first shown each key. It is checked if the key is used. */
  readonly #listedVersions = new Map<string, string>();
  /** The one read of each key's stored state. */
  readonly #storedReads = new Map<string, Promise<RawItem | undefined>>();
  /** The result of each key's latest read. */
  readonly #reads = new Map<string, Promise<RawItem | undefined>>();
  /** The writes of each key that its latest read does not include. */
  readonly #unread = new Map<string, Write[]>();
  readonly #readsInFlight = new Set<{ key: string }>();
  /** `ended` lasts from the end of the function until `close`. */
  #state: "running" | "ended" | "closed" = "running";

  constructor(stored: StoredKeys) {
    this.#stored = stored;
  }

  /** Whether the function has listed, which is never as of the same moment as its other reads. */
  get hasListed(): boolean {
    return this.#guards.size > 0;
  }

  /** Returns the writes that give a new version to each guard that the function has not written. */
  guardWrites(): Write[] {
    const writtenKeys = new Set(this.writes.map(({ key }) => key));
    return Array.from(this.#guards)
      .filter(([key]) => !writtenKeys.has(key))
      .map(([key, item]) => {
        const content = item?.value ? encodeValue(item.value, item.contentType) : encodeValue(0);
        return { op: "put", key, ...content, keepTtl: true, ifNoneMatch: NO_VERSION };
      });
  }

  /** Calls the caller's function. It never rejects. */
  async run<R>(fn: (tx: Transaction) => R | Promise<R>): Promise<PromiseSettledResult<R>> {
    try {
      const value = await fn(this.#transaction);
      this.#checkGuardsRemain();
      return { status: "fulfilled", value };
    } catch (reason) {
      return { status: "rejected", reason };
    } finally {
      this.#end("ended");
      // A read may have just finished for code that the function has not awaited. Let that code
      // reach its next call, or the commit would lack its writes.
      if (this.#reads.size > 0) {
        await nextIteration();
      }
    }
  }

  /** Refuses all further calls. A write that came too late would otherwise be lost unnoticed. */
  close(): void {
    this.#end("closed");
  }

  /** An absent key has no version, so others could not tell that its range has grown. */
  #checkGuardsRemain(): void {
    const lastOps = new Map(this.writes.map(({ key, op }) => [key, op]));
    for (const { guard, range } of this.#lists) {
      const kept =
        lastOps.get(guard) === "delete"
          ? lastOps.entries().find(([key, op]) => op !== "delete" && contains(range, key))
          : undefined;
      if (kept !== undefined) {
        throw invalidArgument(
          `Cannot delete the guard ${JSON.stringify(guard)} while writing ` +
            `${JSON.stringify(kept[0])} in its range. Keep the guard until the range is empty`,
        );
      }
    }
  }

  #end(state: "ended" | "closed"): void {
    // After a timeout, the workspace is closed before its function ends.
    this.#state = this.#state === "closed" ? "closed" : state;
    const [read] = this.#readsInFlight;
    this.abandonedKey ??= read?.key;
  }

  async #entry<T>(key: string, options?: { raw?: boolean }): Promise<ItemWithValue<T> | undefined> {
    this.#checkIsOpen(key);
    checkOptions("a read in transact()", options, { raw: "a boolean" });

    const item = await this.#whileInFlight(key, this.#read(key));
    return item && (decodeItem(item, options) as ItemWithValue<T>);
  }

  async #list(given: TransactionListOptions, protection: { guard: string }) {
    checkListOptions(given, protection);
    // Copy the options, because the function may change them for its next list.
    const options = { ...given };
    const { guard } = protection;
    checkKeyText(guard);
    this.#checkIsOpen(guard);

    const page = await this.#whileInFlight(guard, this.#listGuarded(options, guard));
    const items = page.items.map(({ value, ...item }) =>
      options.values === true ? decodeItem({ ...item, value }, options) : item,
    );
    return { ...page, items };
  }

  async #listGuarded(options: TransactionListOptions, guard: string) {
    // Read the guard first. In the other order, a transaction could change the range and the guard
    // between the two reads, and the check would pass.
    this.#guards.set(guard, await this.#readAndRecord(guard));
    this.#lists.push({ guard, range: options });

    const page = await listWithOwnWrites(options, {
      writtenKeys: new Set(this.writes.map(({ key }) => key)),
      listStored: (range) => this.#stored.list(range),
      readOwn: (key) => this.#read(key),
    });
    for (const { key, version } of page.items.filter((item) => item.version !== "")) {
      this.#listedVersions.getOrInsert(key, version);
    }
    return page;
  }

  #whileInFlight<T>(key: string, reading: Promise<T>): Promise<T> {
    const read = { key };
    this.#readsInFlight.add(read);
    return reading.finally(() => this.#readsInFlight.delete(read));
  }

  /** Returns a key's state after the writes so far. It reads the store at most once. */
  #read(key: string): Promise<RawItem | undefined> {
    const writes = this.#unread.get(key) ?? [];
    this.#unread.delete(key);

    // After a put or a delete, the stored value does not matter, and so must cause no conflict.
    const isReplaced = writes.some(({ op }) => op === "put" || op === "delete");
    const base = this.#reads.get(key) ?? (isReplaced ? undefined : this.#readAndRecord(key));
    const read = Promise.resolve(base).then((item) => writes.reduce(afterWrite, item));
    this.#reads.set(key, read);
    return read;
  }

  #readAndRecord(key: string): Promise<RawItem | undefined> {
    return this.#storedReads.getOrInsertComputed(key, async () => {
      const item = await this.#stored.read(key);
      // If a list has shown another version, the function has seen two, so the check must fail.
      const version = item?.version ?? null;
      const isRepeatable = (this.#listedVersions.get(key) ?? version) === version;
      if (this.#state !== "closed") {
        this.versions.set(key, isRepeatable ? version : NO_VERSION);
      }
      return item;
    });
  }

  #put(key: string, value: unknown, options: TransactionPutOptions = {}): void {
    checkArgument("options of put() in transact()", options, "an object");
    const { ttlMs, contentType } = options;
    const content = encodeValue(value, contentType);
    const write = this.#add(
      { op: "put", key, ...content },
      { ...options, ttlMs: ttlMs ?? undefined },
    );
    if (ttlMs === undefined && (this.#reads.has(key) || this.#listedVersions.has(key))) {
      Object.assign(write, { keepTtl: true, ifNoneMatch: options.ifNoneMatch ?? NO_VERSION });
    }
  }

  #add(fields: Write, options: object = {}): Write {
    const { op, key } = fields;
    this.#checkIsOpen(key);
    checkArgument(`options of ${op}() in transact()`, options, "an object");
    const write = { ...options, ...fields };
    checkOperationFields(write);

    // The write may derive from a listed value, which others can change without the guard.
    const listedVersion = this.#listedVersions.get(key);
    if (listedVersion !== undefined) {
      this.versions.getOrInsert(key, listedVersion);
    }

    this.writes.push(write);
    this.#unread.getOrInsert(key, []).push(write);
    return write;
  }

  #checkIsOpen(key: string): void {
    if (this.#state === "ended") {
      this.abandonedKey ??= key;
    }
    // After an abandoned call, nothing is committed, and the caller gets an error. Another one here
    // would reject a promise that nothing awaits, and so end the process.
    if (this.#state === "closed" && this.abandonedKey === undefined) {
      throw invalidArgument(
        `Cannot use ${JSON.stringify(key)} in a transaction whose function has ended. Await ` +
          "everything that the function of transact() starts",
      );
    }
  }
}

function decodeItem(item: RawItem, { raw = false }: { raw?: boolean | undefined } = {}): Item {
  const bytes = new Uint8Array(item.value ?? []);
  const value = raw ? bytes : decodeValue(bytes, item.contentType, { rawNumbers: "all" });
  return { ...item, value };
}
