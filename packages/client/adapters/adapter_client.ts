// The adapters use a client or a node as their hosts expect a store to behave, which differs from
// what an application gets in three ways:
//
// - A call from the function of `transact()` is not refused, because it is no slip for `tx`.
// - A degraded read is an answer, because a cache is better stale than unavailable.
// - A large number that the host has stored comes back as a number.
import {
  CLUSTER_TIME,
  type ClusterTimeSource,
  decodeValue,
  type Item,
  type ItemWithValue,
  type KeyValue,
  type ListOptions,
  OUTSIDE_TRANSACT,
  type ReadOptions,
  type TransactExemption,
} from "@dnd/api";

const PAGE_SIZE = 1000;

type UnchangedMethod = "put" | "delete" | "increment" | "patch" | "batch" | "deletePrefix";

export interface AdapterClient extends Pick<KeyValue, UnchangedMethod>, ClusterTimeSource {
  entry<T>(key: string, options?: ReadOptions): Promise<ItemWithValue<T> | undefined>;
  /** Yields the items of each page. They have their values if `values` is set. */
  pages<T>(options: ListOptions): AsyncGenerator<ItemWithValue<T>[], void>;
}

export function toAdapterClient(
  client: KeyValue & Partial<ClusterTimeSource & TransactExemption>,
): AdapterClient {
  const exempt = client[OUTSIDE_TRANSACT] ?? ((call) => call());

  return {
    put: (...args) => exempt(() => client.put(...args)),
    delete: (...args) => exempt(() => client.delete(...args)),
    increment: (...args) => exempt(() => client.increment(...args)),
    patch: (...args) => exempt(() => client.patch(...args)),
    batch: (...args) => exempt(() => client.batch(...args)),
    deletePrefix: (...args) => exempt(() => client.deletePrefix(...args)),
    [CLUSTER_TIME]: () => client[CLUSTER_TIME]?.(),

    async entry(key, options) {
      const item = await exempt(() => client.entry<Uint8Array>(key, { ...options, raw: true }));
      return item && decodeItem(item);
    },

    async *pages<T>(options: ListOptions) {
      let cursor: string | undefined;
      do {
        const query = { ...options, limit: PAGE_SIZE, raw: true, cursor };
        const page = await exempt(() => client.list<Uint8Array>(query));
        yield page.items.map((item) => decodeItem<T>(item));
        cursor = page.cursor;
      } while (cursor !== undefined);
    },
  };
}

function decodeItem<T>(item: Item<Uint8Array>): ItemWithValue<T> {
  const { value, contentType } = item;
  const decoded = value && decodeValue(value, contentType, { rawNumbers: "foreign-integers" });
  return { ...item, value: decoded as T };
}
