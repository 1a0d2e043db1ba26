import type { Entry } from "@dnd/protocol";

/** The work that a map does without being asked. */
export type BackgroundTask =
  "garbage-collection" | "scrub" | "compaction" | "recovery" | "cache-load";

/** Describes one group commit. */
export interface CommitEvent {
  /** The time from the start of the commit until it was durable, without the wait in the queue. */
  durationMs: number;
  /** The number of keys that the commit changed. 0 for a probe, or if it saved `repairedAt`. */
  mutationCount: number;
}

/** The events of a `VersionedMap`. A listener that throws causes only a process warning. */
export interface MapEvents {
  /**
   * Entries were set, deleted, merged or expired. Emitted once the change is durable. Do not modify
   * the bytes of their values, which the writer and other listeners share.
   */
  change: [entries: Entry[]];
  /** A commit became durable. It has changed keys, probed the disk or saved `repairedAt`. */
  commit: [commit: CommitEvent];
  /**
   * Corrupted data was dropped, and should be fetched again from another replica. The argument is
   * the affected partition, or undefined if any partition may be affected: see `map.dataLoss`. In
   * that case a map without a listener emits the process warning `DND_DATA_LOSS` instead.
   */
  corruption: [partition: number | undefined];
  /**
   * A wrong clock has made this map discard a value before its time. The key was removed from the
   * digests, and should be fetched again from another replica of the partition.
   */
  earlyExpiry: [partition: number];
  /** An I/O error occurred. The operation that failed rejects with the same error. */
  storageError: [error: Error];
  /** A background task failed. It is retried, so a lasting fault recurs up to once a second. */
  backgroundError: [failure: { task: BackgroundTask; error: Error }];
}
