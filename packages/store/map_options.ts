// The options and argument types of `VersionedMap`.
import type { OptionTypes } from "@dnd/api";
import type { WorkContext } from "@dnd/async";
import type { Entry } from "@dnd/protocol";
import type { DatabaseSnapshots, KeyRange } from "./database.ts";
import type { Clock } from "./model/clock.ts";
import type { WitnessStorage } from "./model/position.ts";

/** Options for `VersionedMap.open`. Without a node's `pacer` and `tasks`, the map has its own. */
export interface MapOptions extends Partial<WorkContext> {
  /**
   * Whether to fsync before acknowledging a write, so that it survives a power failure.
   * Default: true. A temporary map never syncs.
   */
  sync?: boolean;
  /**
   * The most memory for cached records, in bytes, from 1 MiB to 32 GiB. It is taken as needed.
   * To hold all data, allow 1.6 times its size, plus 160 bytes a key. Default: 32 MiB.
   */
  cacheBytes?: number;
  /** Replaces `cacheBytes` with a size that is not checked, and may be 0. For tests. */
  testCacheBytes?: number | undefined;
  /**
   * For a database that the caller supplies: where to record its last commit, so that the map
   * notices if the database loses recent writes. A map in a directory uses a file. Default: none.
   */
  witness?: WitnessStorage;
  /** For a database that the caller supplies: how to copy and replace it. Default: no snapshots. */
  snapshots?: DatabaseSnapshots | undefined;
  /**
   * The clock of a replica, which is compared with those of its peers. By default, the map trusts
   * the system clock when it is opened. If that clock then steps, values that expire because of the
   * step are hidden at once, but are discarded only an hour later.
   */
  clock?: Clock;
  /** Replaces `clock` with one that is always trusted, in Unix milliseconds. For tests. */
  now?: () => number;
}

/** Options for `VersionedMap.delete` and `VersionedMap.set`. */
export interface ConditionOptions {
  /**
   * Makes the write conditional. The function receives the current version, or undefined if the key
   * has no live value. If it returns false, the write fails with `precondition-failed`.
   */
  if?: (version: string | undefined) => boolean;
}

/** Options for `VersionedMap.set`. */
export interface SetOptions extends ConditionOptions {
  /** Time to live in milliseconds. Default: no expiry. */
  ttlMs?: number;
  /**
   * The media type. Default: inferred from the value. With a JSON type, bytes and text must be
   * valid JSON.
   */
  contentType?: string;
}

/** Options for `VersionedMap.entries`. */
export interface MapEntriesOptions extends KeyRange {
  /** The maximum number of entries. Default: unlimited. */
  limit?: number;
  /**
   * Whether all entries are from one moment. Like `get`, that may block the event loop on a read of
   * the disk. With false it never does, and concurrent writes may be seen. Default: true.
   */
  snapshot?: boolean;
}

/** Options for `VersionedMap.merge`. */
export interface MergeOptions {
  /** Receives each entry of this merge that the event `change` has reported. */
  onChange?: ((entry: Entry) => void) | undefined;
  /** Receives each entry that a full disk refuses. Default: the merge fails with `storage-full`. */
  onRefused?: ((entry: Entry) => void) | undefined;
  /**
   * Receives each entry that is not merged because the stored version of its key cannot be read.
   * Default: the merge fails with `storage-failed`.
   */
  onUnreadable?: ((entry: Entry) => void) | undefined;
  /**
   * Selects entries that are marked as degraded, and that replace their own unmarked copies, to
   * which they would otherwise lose. It is for the coordinator of those writes. Default: none.
   */
  isDemoted?: ((entry: Entry) => boolean) | undefined;
}

export const MAP_OPTION_TYPES: OptionTypes<MapOptions> = {
  sync: "a boolean",
  cacheBytes: "a number",
  testCacheBytes: "a number",
  now: "a function",
  clock: "an object",
  witness: "an object",
  snapshots: "an object",
  pacer: "an object",
  tasks: "an object",
};

export const DELETE_OPTION_TYPES: OptionTypes<ConditionOptions> = { if: "a function" };

/** Accepts any TTL and media type. They are checked with the value, and get its error code. */
export const SET_OPTION_TYPES: OptionTypes<SetOptions> = {
  ttlMs: "anything",
  contentType: "anything",
  if: "a function",
};

export const ENTRIES_OPTION_TYPES: OptionTypes<MapEntriesOptions> = {
  prefix: "a string",
  start: "a string",
  end: "a string",
  after: "a string",
  reverse: "a boolean",
  limit: "a number",
  snapshot: "a boolean",
};

export const MERGE_OPTION_TYPES: OptionTypes<MergeOptions> = {
  onChange: "a function",
  onRefused: "a function",
  onUnreadable: "a function",
  isDemoted: "a function",
};
