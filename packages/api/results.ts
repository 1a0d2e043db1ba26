/// <reference lib="esnext.disposable" preserve="true" />
import type { DndErrorCode, WriteOutcome } from "./errors.ts";

/** A result that may come from fewer than a majority of the replicas. */
export interface Degradable {
  /**
   * Present if the level `prefer-quorum` has settled for less than a majority. A degraded read may
   * be stale. A degraded write is on fewer replicas, and other nodes may not show it yet.
   */
  degraded?: true;
}

/** The result of a successful write. */
export interface WriteResult extends Degradable {
  /** The key's new version. Pass it as `ifMatch` to make the next write conditional on this one. */
  version: string;
  /** The number of replicas that had the write on disk when the coordinator responded. */
  acked: number;
  /** The number of acknowledgements that the consistency level `w` required. */
  required: number;
  /** The number of replicas assigned to the key. */
  replicas: number;
}

/** The result of a successful delete. `version` is the version of the tombstone. */
export interface DeleteResult extends WriteResult {
  /** Whether the key had a value. It can be false if an unconditional delete was repeated. */
  existed: boolean;
}

/** The result of a successful `increment()`, `patch()` or `update()`. */
export interface UpdateResult<T = unknown> extends WriteResult {
  /** The key's new value. */
  value: T;
  /** When the key expires, in milliseconds since the Unix epoch. Absent if it has no TTL. */
  expiresAt?: number;
}

/** A lock that `lock()` has acquired. It renews itself, and keeps the process alive meanwhile. */
export interface Lock {
  /**
   * The fencing token. It compares, as a string, greater for each later holder of the key. A
   * protected resource should refuse a token that is less than one it has already seen.
   */
  readonly token: string;
  /**
   * Aborts before the lock can have passed to another holder. The reason has the code `lock-lost`
   * if the lock could not be renewed, and `closed` if the client or node was closed. After
   * `release()`, it is an `AbortError`.
   */
  readonly signal: AbortSignal;
  /**
   * Aborts `signal` and frees the lock, unless it has passed to another holder. It can be called
   * repeatedly, and never rejects: a lock that cannot be freed expires after its TTL.
   */
  readonly release: () => Promise<void>;
  /** Calls `release()` at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** A key with its metadata and, if requested, its value. */
export interface Item<T = unknown> extends Degradable {
  /** The whole key, including the prefix of a list or a watch. */
  key: string;
  /** A key's versions grow as strings, except where an update overrules a degraded write. */
  version: string;
  /** The media type of the stored value. */
  contentType: string;
  /** The size of the stored value in bytes. */
  size: number;
  /** When the key was written, in milliseconds since the Unix epoch. */
  modifiedAt: number;
  /** When the key expires, in milliseconds since the Unix epoch. Absent if it has no TTL. */
  expiresAt?: number;
  /** The decoded value. Lists and watches include it only with the option `values`. */
  value?: T;
}

/** An item that has its value: from a read, or from a list or a watch with `values: true`. */
export interface ItemWithValue<T = unknown> extends Item<T> {
  value: T;
}

/** One page of a listing. */
export interface Page<T = unknown, I extends Item<T> = Item<T>> extends Degradable {
  /** The keys on this page, in order. */
  items: I[];
  /** With the option `delimiter`, the common prefixes on this page. Each ends in the delimiter. */
  prefixes: string[];
  /** Pass it as `cursor` to fetch the next page. Absent on the last page. */
  cursor?: string;
  /** With the option `watch`. Pass it to `watch()` as `after` to receive every later change. */
  watchCursor?: string;
}

/** The result of one operation in a batch or a transaction. */
export interface BatchResult<T = unknown> extends Degradable {
  /** The HTTP status that the operation would have had as a separate request. */
  status: number;
  /** For a successful write, the key's new version. */
  version?: string;
  /** For a successful `get`, the item that was read. */
  item?: ItemWithValue<T>;
  /**
   * For a successful `increment` or `patch`, the new value. A patched document is left out if the
   * values of the batch would exceed 16 MiB.
   */
  value?: T;
  /** With `value`: when the key expires, in milliseconds since the Unix epoch. */
  expiresAt?: number;
  /** For a successful `delete`, whether the key had a value. */
  existed?: boolean;
  /** Why the operation failed and, for a write, whether it may have been applied. */
  error?: { code: DndErrorCode; detail: string; outcome?: WriteOutcome };
}

/**
 * An event from `watch()`. Pass its `id` as `after` to resume from it. A `reset` means that changes
 * may have been missed, so the caller should list the keys again.
 */
export type Change<T = unknown, I extends Item<T> = Item<T>> =
  | ({ type: "put"; id: string } & I)
  | { type: "delete" | "expire"; id: string; key: string; version: string }
  | { type: "reset"; id: string; reason: string };

/** With `initial`: the watch has delivered every current key, and changes follow. */
export interface Synced extends Degradable {
  type: "synced";
  id: string;
}
