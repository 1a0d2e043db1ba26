/**
 * A persistent last-write-wins map on LevelDB. Replicas that merge each other's entries converge,
 * regardless of the order in which the entries arrive and of duplicates.
 *
 * @example
 * ```ts
 * import { VersionedMap } from "@dnd/store";
 *
 * const local = await VersionedMap.open();
 * const remote = await VersionedMap.open();
 *
 * const entry = await local.set("user/1", { name: "Jack" });
 * await remote.merge([entry]);
 * console.log(remote.get("user/1")); // { name: "Jack" }
 *
 * await local.close();
 * await remote.close();
 * ```
 *
 * @module
 */
export { DndError, MAX_KEY_BYTES } from "@dnd/api";
export type { Entry } from "@dnd/protocol";
export type { DatabaseSnapshots, KeyRange, SnapshotFiles, StagedFiles } from "./database.ts";
export type { IncomingSnapshot } from "./incoming_snapshot.ts";
export { isSnapshotFile, type Level } from "./leveldb/open_database.ts";
export type {
  MapEntriesOptions,
  MapOptions,
  MergeOptions,
  SetOptions,
  ConditionOptions,
} from "./map_options.ts";
export type { LiveEntry } from "./model/entry.ts";
export type { DataLoss, WitnessStorage } from "./model/position.ts";
export type { PreloadOptions } from "./storage/cache/cache_loader.ts";
export { checkCacheBytes, DEFAULT_CACHE_BYTES } from "./storage/cache/cache_size.ts";
export { processMemoryBytes } from "./directory/process_memory.ts";
export type { CacheStats } from "./storage/cache/record_cache.ts";
export type { BackgroundTask, CommitEvent, MapEvents } from "./storage/map_events.ts";
export type { SnapshotStream, SnapshotStreamOptions } from "./storage/snapshots.ts";
export { type SalvageLosses, salvageSnapshot } from "./salvage.ts";
export { StagedStore } from "./staged_store.ts";
export { VersionedMap } from "./versioned_map.ts";
