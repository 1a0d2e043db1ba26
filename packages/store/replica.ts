/**
 * The API for building a replication layer on top of `VersionedMap`: the type of `map.replica`, and
 * helpers for keys, versions and tombstones.
 *
 * @example
 * ```ts
 * import { VersionedMap } from "@dnd/store";
 * import { versionTime } from "@dnd/store/replica";
 *
 * const map = await VersionedMap.open();
 * await map.delete("user/1");
 *
 * const tombstone = await map.replica.getRecord("user/1");
 * if (tombstone !== undefined) {
 *   console.log("Deleted at", new Date(versionTime(tombstone.version)));
 * }
 * await map.close();
 * ```
 *
 * @module
 */
export { prependChecksum, verifyChecksum } from "./checksum.ts";
export type { LocalReplica } from "./local_replica.ts";
export { Clock, type ClockEvents, type ClockOptions } from "./model/clock.ts";
export { type KeyVersion, type NewEntryOptions, supersedes } from "./model/entry.ts";
export type { RecordOptions } from "./storage/record_reader.ts";
export { applyExpiry, TOMBSTONE_GRACE_MS } from "./model/tombstone.ts";
export { checkKey } from "./model/validation.ts";
export { baseVersionTime, nextVersion, versionTime } from "./model/version.ts";
export { isSameOrLaterId, type StorePosition } from "./recovery/witness.ts";
