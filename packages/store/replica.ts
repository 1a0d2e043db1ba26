/**
 * Helpers for building a replication layer on top of `VersionedMap`.
 *
 * To find where two replicas differ, compare their `digests.partitions`, then `digests.bucketsOf`
 * the partitions that differ, then `reader.scanHeaderPages` of the buckets that differ. Send the
 * newer side's entry to the other side's `merge`.
 *
 * @example
 * ```ts
 * import { VersionedMap } from "@dnd/store";
 * import { versionTime } from "@dnd/store/replica";
 *
 * const map = await VersionedMap.open();
 * await map.delete("user/1");
 *
 * const tombstone = await map.reader.read("user/1", "entry");
 * if (tombstone !== undefined) {
 *   console.log("Deleted at", new Date(versionTime(tombstone.version)));
 * }
 * await map.close();
 * ```
 *
 * @module
 */
export { BufferRing } from "./buffer_ring.ts";
export { prependChecksum, verifyChecksum } from "./checksum.ts";
export { successorOf } from "./database.ts";
export {
  Clock,
  type ClockEvents,
  type ClockOptions,
  type ClockReading,
  RESOLUTION_MS,
} from "./model/clock.ts";
export { createEntry, type NewEntryOptions, supersedes } from "./model/entry.ts";
export {
  hasValue,
  headerOf,
  isCounted,
  type RecordForm,
  type Records,
  tombstoneOf,
} from "./model/header.ts";
export {
  allowsShortTombstone,
  applyExpiry,
  HOUR_MS,
  isClearlyAhead,
  isDueForGc,
  isLive,
  restartGraceIfLate,
  stateForUpdate,
  TOMBSTONE_GRACE_MS,
} from "./model/tombstone.ts";
export { checkContent, checkEntry, checkKey, checkTtl } from "./model/validation.ts";
export {
  ballotOf,
  baseTime,
  compareVersions,
  derivedVersion,
  firstStamp,
  isMarkedDegraded,
  lastStamp,
  markDegraded,
  nextVersion,
  resetWriterId,
  secondStamp,
  versionTime,
  withBallot,
  withoutBallot,
} from "./model/version.ts";
export { isSameOrLaterId, type StorePosition } from "./model/position.ts";
export type { CompleteDigests } from "./storage/digests.ts";
export { AFTER_ALL_KEYS, rowWritesFor } from "./storage/row_layout.ts";
export { diskFullError } from "./store_error.ts";
export { assertInvariant, INVARIANT_CHANNEL } from "./model/invariant.ts";
export type { PrefixKeys } from "./storage/prefix_cache.ts";
