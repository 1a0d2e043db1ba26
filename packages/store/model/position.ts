// How a store identifies its contents, and describes a loss of them.
//
// A database that may have lost data takes a new id. That voids whatever was recorded about its
// contents under the old id, however often the process crashes before anyone has reacted.
// An id has the form `<origin>-<generation>-<random>`. Corruption starts a new origin, whereas lost
// unflushed writes only increment the generation, so any later run can tell the two apart.

/** Keeps one small record outside the database. */
export interface WitnessStorage {
  /** Returns the last record that was written, or undefined if there is none. */
  read(): Promise<Uint8Array | undefined>;
  /** Replaces the record. With `sync`, it must be durable when the promise resolves. */
  write(record: Uint8Array, options: { sync: boolean }): Promise<void>;
}

/** Why a map may lack writes that it has acknowledged. */
export interface DataLoss {
  /** `unflushed` means that the map was not closed while it was running with `sync: false`. */
  cause: "corruption" | "unflushed";
  /** A clause for logs, such as "the manifest is missing". */
  description: string;
  /** For `unflushed`: whether writes are known to be missing, and not only suspected to be. */
  lacksCommits?: boolean;
}

/** A point in the history of a store's contents. */
export interface StorePosition {
  /** Random, and replaced whenever the store may have lost data. */
  id: string;
  /** The number of the last commit. */
  commit: number;
  /** The highest number passed to `recordSequence`, or 0. A power failure can lower it. */
  snapshot: number;
}

/** Whether a store that had `earlierId` can have come to have `id` without any corruption. */
export function isSameOrLaterId(id: string, earlierId: string): boolean {
  const [current, earlier] = [parseId(id), parseId(earlierId)];
  return current.origin === earlier.origin && current.generation >= earlier.generation;
}

export function parseId(id: string): { origin: string; generation: number } {
  const [origin = "", generation = "0"] = id.split("-");
  return { origin, generation: Number(generation) };
}
