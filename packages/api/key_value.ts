/// <reference lib="esnext.disposable" preserve="true" />
import type {
  BatchOptions,
  CallOptions,
  DeletePrefixOptions,
  EntriesOptions,
  Increment,
  IncrementOptions,
  ListOptions,
  LockOptions,
  PatchOptions,
  PreconditionOptions,
  PutOptions,
  ReadOptions,
  TouchOptions,
  TransactionOptions,
  TransactOptions,
  UpdateOptions,
  WatchOptions,
  InitialWatchOptions,
  WriteOptions,
} from "./options.ts";
import type {
  BatchResult,
  Change,
  Synced,
  DeleteResult,
  Item,
  ItemWithValue,
  Lock,
  Page,
  UpdateResult,
  WriteResult,
} from "./results.ts";

/** Computes a key's new value from its current one, which is undefined if the key is absent. */
export type Updater<T> = (current: T | undefined) => T | Promise<T>;

/**
 * The key-value API, implemented by both the HTTP client and an embedded node.
 *
 * A key is 1 to 2,048 bytes of UTF-8, and keys sort in byte order. A method that fails rejects
 * with a {@linkcode DndError}. An unknown option, or one of the wrong type, gets the code
 * `invalid-argument`. In a value that is read, an integer beyond the safe ones is a `JSON.rawJSON`.
 *
 * If a node fails or is slow, the HTTP client repeats a call on another, and a write still takes
 * effect only once. It does not repeat the deletes of `deletePrefix` if they may have been applied.
 */
export interface KeyValue {
  /**
   * Stores a string as text, a `Uint8Array` as bytes, and any other value as JSON. A `Date`
   * therefore reads back as a string.
   *
   * @throws {DndError} `invalid-argument` for what JSON cannot represent, such as a `Map` or `NaN`
   */
  put(key: string, value: unknown, options?: PutOptions): Promise<WriteResult>;

  /**
   * Reads a value and decodes it by its content type. Returns undefined if the key is absent.
   *
   * @throws {DndError} `quorum-unavailable` if the answer would be degraded, because the result
   * cannot say so, unless the call or the client names a level
   */
  get<T = unknown>(key: string, options?: ReadOptions): Promise<T | undefined>;

  /** Reads a value with its version and other metadata. Returns undefined if the key is absent. */
  entry<T = unknown>(key: string, options?: ReadOptions): Promise<ItemWithValue<T> | undefined>;

  /** Deletes a key. Deleting an absent key is not an error. */
  delete(key: string, options?: WriteOptions): Promise<DeleteResult>;

  /** Replaces or removes a key's TTL and keeps its value. Returns undefined if it is absent. */
  touch(key: string, options?: TouchOptions): Promise<WriteResult | undefined>;

  /**
   * Atomically adds to a JSON integer, or to a Redis counter. An absent key starts at 0.
   *
   * @throws {DndError} `wrong-type` for any other value, `out-of-range` if the sum is below `min`
   * or above `max`, and `overflow` if it is beyond the safe integers
   */
  increment(key: string, options?: IncrementOptions): Promise<UpdateResult<number>>;

  /**
   * Atomically applies a JSON Merge Patch (RFC 7396): objects are merged, `null` removes a field,
   * and anything else replaces it. Creates an absent key, unless `ifMatch` requires one.
   *
   * @param patch any JSON value, or a `Uint8Array` of JSON text, whose numbers are kept exactly
   * @throws {DndError} `wrong-type` if the stored value is not JSON, `value-too-large`, and
   * `invalid-argument` for an object that is serialized as a string
   */
  patch<T = unknown>(key: string, patch: unknown, options?: PatchOptions): Promise<UpdateResult<T>>;

  /**
   * Reads a value, passes it to `fn`, and stores the result unless the key has changed meanwhile.
   * In that case it starts again after a random delay, so `fn` should have no side effects. After
   * a conflict, this client's updates of the key take turns, so a slow `fn` delays the others.
   * A key sustains one update in the time of a read, `fn` and a write.
   *
   * The key keeps its media type. `fn` gets every number that JavaScript would round as a
   * `JSON.rawJSON`, and not only integers, so that it is stored again exactly.
   *
   * @throws {DndError} `conflict` if it gives up, because every attempt within the timeout has met
   * a conflict, or `timeout` if other updates of the key have left it no attempt
   * @throws whatever `fn` throws, without writing
   */
  update<T = unknown>(
    key: string,
    fn: Updater<T>,
    options?: UpdateOptions,
  ): Promise<UpdateResult<T>>;

  /**
   * Acquires an exclusive lock, which is a lease that renews itself until it is released. It always
   * uses a quorum. The wait outlasts failures of nodes, and waiters are served in no particular
   * order. Nothing else may write the key.
   *
   * @throws {DndError} `lock-held` after `waitMs`, or the last failure if the lock was never seen
   * to be held; `wrong-type` if the key has an ordinary value; `unreachable` if no node can be
   * reached at the start; `invalid-argument`; `closed`
   */
  lock(key: string, options?: LockOptions): Promise<Lock>;

  /**
   * Deletes every key with a non-empty prefix and returns how many there were. Not atomic.
   *
   * @throws {DndError} `quorum-unavailable` if some partition has fewer reachable replicas than `w`
   * requires, even if no key is found
   */
  deletePrefix(prefix: string, options?: DeletePrefixOptions): Promise<number>;

  /** Returns one page of keys, in key order. */
  list<T = unknown>(options: ListOptions & { values: true }): Promise<Page<T, ItemWithValue<T>>>;
  list<T = unknown>(options?: ListOptions): Promise<Page<T>>;

  /**
   * Iterates over all matching keys in key order, fetching one page at a time.
   *
   * @throws {DndError} `quorum-unavailable` at the end if the answer is degraded, and had no item
   * to say so, unless the call or the client names a level
   */
  entries<T = unknown>(
    options: EntriesOptions & { values: true },
  ): AsyncIterableIterator<ItemWithValue<T>>;
  entries<T = unknown>(options?: EntriesOptions): AsyncIterableIterator<Item<T>>;

  /**
   * Runs up to 1,000 operations and returns a result for each, in the same order. Not atomic.
   * To repeat the operations of a key in order, the HTTP client may use up to eight requests. A
   * batch that would need more is sent in one piece, and only once.
   *
   * @throws {DndError} `invalid-argument` for a malformed level, or a field that is unknown or has
   * the wrong type. The HTTP client also throws, and runs nothing, for a negative TTL.
   */
  batch<T = unknown>(
    operations: readonly BatchOperation[],
    options?: BatchOptions,
  ): Promise<BatchResult<T>[]>;

  /**
   * Applies up to 1,000 operations in order, and all or none. Each sees the effects of the earlier
   * ones. Transactions are strictly serializable, and need a majority of each key's replicas.
   *
   * The results are those of a batch. A `get` of an absent key has the status 404, and does not
   * fail the transaction. The new values may have 16 MiB in all, and so may the returned ones.
   *
   * @throws {DndError} the error of the first operation that fails, with its `index`, its `key`
   * and the outcome `not-applied`; `outdated` with the outcome `unknown` if the HTTP client has had
   * to repeat the transaction, and its results were too large for the nodes to keep
   */
  transaction<T = unknown>(
    operations: readonly TransactionOperation[],
    options?: TransactionOptions,
  ): Promise<BatchResult<T>[]>;

  /**
   * Like `update()`, for several keys. Calls `fn`, and commits the writes that it has collected,
   * unless a key that it has read has changed. In that case it calls `fn` again, so `fn` should
   * have no side effects. The keys read and the writes may number 1,000 in all.
   *
   * `fn` may see values that never existed together, but what it then returns or throws is
   * discarded. It must await all of its reads, and gets large numbers as that of `update()` does.
   * While it runs, it can use this client or node only through `tx`: its other calls are refused,
   * except in a browser, which cannot recognize them.
   *
   * @returns the result of `fn`
   * @throws {DndError} the error of a write that fails, whose `index` counts only the writes;
   * `conflict` if every attempt within the timeout has met a conflict; `invalid-argument` if `fn`
   * returns while one of its reads is in flight
   * @throws whatever `fn` throws, without writing
   */
  transact<R>(fn: (tx: Transaction) => R | Promise<R>, options?: TransactOptions): Promise<R>;

  /**
   * Streams changes until the signal aborts or the caller stops iterating. It may skip the
   * intermediate versions of a key. A `reset` means that changes may have been missed.
   * With `initial`, a watch first delivers the current keys, as a local copy needs.
   *
   * `return()` and `await using` end it at once, also while it waits. On Node.js, it is a
   * `Readable` too, which `pipeline()` can destroy.
   */
  watch<T = unknown>(
    options: WatchOptions & { values: true; initial?: false },
  ): AsyncGenerator<Change<T, ItemWithValue<T>>, void>;
  watch<T = unknown>(
    options: InitialWatchOptions & { values: true },
  ): AsyncGenerator<Change<T, ItemWithValue<T>> | Synced, void>;
  watch<T = unknown>(options?: WatchOptions & { initial?: false }): AsyncGenerator<Change<T>, void>;
  watch<T = unknown>(options?: InitialWatchOptions): AsyncGenerator<Change<T> | Synced, void>;

  /**
   * Waits until the node is ready, which means that its assigned partitions are in sync. A client
   * with several URLs fails over to a node that is ready.
   *
   * @throws {DndError} `not-ready` if the node is still not ready at the timeout; `unreachable`,
   *   without waiting for the timeout, if no node of a client accepts connections
   */
  ready(options?: CallOptions): Promise<void>;

  /**
   * Ends watches and pending calls. Locks that are still held abort their signals, and expire after
   * their TTL. An embedded node stops, but remains a cluster member.
   */
  close(): Promise<void>;

  /** Calls `close()` at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * What the function of `transact()` works with, until it has returned. Reads see its own writes.
 * Writes only collect, and are like the methods of {@linkcode KeyValue} with the same names.
 */
export interface Transaction {
  /** Reads a value. Returns undefined if the key is absent. */
  get<T = unknown>(key: string, options?: Pick<ReadOptions, "raw">): Promise<T | undefined>;
  /** Reads a value with its metadata. After a write of this transaction, `version` is empty. */
  entry<T = unknown>(
    key: string,
    options?: Pick<ReadOptions, "raw">,
  ): Promise<ItemWithValue<T> | undefined>;
  /**
   * Lists a range at `quorum`: all of its keys, or exactly the first `limit`.
   *
   * The commit checks the key `guard`, and changes its version if the transaction writes anything.
   * So of two transactions that list with one guard, the slower starts again. A write to the range
   * that neither lists with that guard nor writes it goes unnoticed. The guard must lie outside the
   * range. It keeps its value, and is created as 0 if it is absent. An absent key has no version,
   * so do not delete the guard, or let it expire, while the range is in use.
   */
  list<T = unknown>(
    options: TransactionListOptions & { values: true },
    protection: { guard: string },
  ): Promise<Pick<Page<T, ItemWithValue<T>>, "items" | "cursor">>;
  list<T = unknown>(
    options: TransactionListOptions,
    protection: { guard: string },
  ): Promise<Pick<Page<T>, "items" | "cursor">>;
  /**
   * Replaces a value and its media type. A key that the function has read keeps its expiry time,
   * unless `ttlMs` is given. With `ttlMs: null`, it never expires.
   */
  put(key: string, value: unknown, options?: TransactionPutOptions): void;
  /** Deletes a key. */
  delete(key: string, options?: PreconditionOptions): void;
  /** Adds to an integer. Unless the key is also read, other writes of it cause no conflict. */
  increment(key: string, options?: Omit<BatchIncrement, "op" | "key">): void;
  /** Applies a JSON Merge Patch. */
  patch(key: string, patch: unknown, options?: Omit<BatchPatch, "op" | "key" | "value">): void;
  /** Replaces or removes a TTL. The commit fails with `not-found` if the key is absent. */
  touch(key: string, options?: Omit<BatchTouch, "op" | "key">): void;
}

/** Options for `list()` in the function of `transact()`. */
export interface TransactionListOptions extends Omit<EntriesOptions, "r" | keyof CallOptions> {
  /**
   * The `cursor` of a result that has reached its `limit`. The list continues after that result.
   */
  cursor?: string | undefined;
}

/** Options for `put()` in the function of `transact()`. */
export interface TransactionPutOptions
  extends PreconditionOptions, Pick<PutOptions, "contentType"> {
  /** A new time to live in milliseconds, or `null` for none. */
  ttlMs?: number | null | undefined;
}

/** One operation in a transaction. */
export type TransactionOperation = BatchOperation | Check;

/** Changes nothing, and fails the transaction unless its precondition holds. */
interface Check extends PreconditionOptions {
  op: "check";
  key: string;
}

/** One operation in a batch. A write whose precondition fails gets a result with status 412. */
export type BatchOperation =
  BatchGet | BatchPut | BatchTouch | BatchDelete | BatchIncrement | BatchPatch;

interface BatchGet {
  op: "get";
  key: string;
}

interface BatchPut extends PreconditionOptions, Pick<PutOptions, "contentType" | "ttlMs"> {
  op: "put";
  key: string;
  value: unknown;
}

interface BatchTouch extends PreconditionOptions, Pick<TouchOptions, "ttlMs"> {
  op: "touch";
  key: string;
}

interface BatchDelete extends PreconditionOptions {
  op: "delete";
  key: string;
}

interface BatchIncrement extends PreconditionOptions, Increment, Pick<IncrementOptions, "ttlMs"> {
  op: "increment";
  key: string;
}

interface BatchPatch extends PreconditionOptions, Pick<PatchOptions, "ttlMs"> {
  op: "patch";
  key: string;
  /** The merge patch. */
  value: unknown;
}
