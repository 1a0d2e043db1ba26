import type { CacheStatus } from "./cluster.ts";

/**
 * The response to `GET /top`: what the clients of all members that answered have been doing. Each
 * member keeps its part in memory, so it begins at that member's start.
 */
export interface Top {
  /** Up to 20 keys that were read most often in the last minute, busiest first. */
  reads: BusyKey[];
  /** Likewise for writes, which include deletes and atomic updates. */
  writes: BusyKey[];
  /**
   * Up to 128 operations that exceeded a member's `--slow-threshold`, newest first: the latest, and
   * the 10 slowest of the last hour.
   */
  slowOperations: SlowOperation[];
  /** The cache of each member, with its name. */
  caches: (CacheStatus & { node: string })[];
  /** The names of the members that did not answer, and whose clients are therefore left out. */
  unreachable: string[];
}

/** A key, and how often it was used. */
export interface BusyKey {
  key: string;
  /** An estimate of the number of operations in the last minute. */
  count: number;
}

/** An operation that took longer than `--slow-threshold`. */
export interface SlowOperation {
  /** When it ended, in RFC 3339 format. */
  time: string;
  /** The name of the member that received it. */
  node: string;
  /** `http`, `redis` or `embedded`. */
  api: string;
  /**
   * Such as `conditional put` or `INCR`. It begins with `contended` if other updates of the key
   * have held it up, and ends with `(behind a transaction's lock)` if that has. A batch is listed
   * once, by the operation that has delayed it.
   */
  command: string;
  /** Its contended or locked key or else its first, or null if it has none. */
  key: string | null;
  /** The size of the values that it sent, read or updated, in bytes. */
  sizeBytes: number;
  /** The client's `host:port`, or `this process` for an embedded node. */
  client: string;
  /** The time from its arrival to its result. */
  durationMs: number;
  /** The part of the duration in which it waited for other operations, on any node. */
  queuedMs: number;
}
