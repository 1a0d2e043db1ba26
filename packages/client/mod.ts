/**
 * The HTTP client for dnd, a leaderless replicated key-value store. It runs wherever `fetch` is
 * available: Node.js, Deno, Bun and browsers.
 *
 * @example
 * ```ts
 * import { createClient } from "@dnd/client";
 *
 * const dnd = createClient({ urls: ["http://127.0.0.1:6080"] });
 * await dnd.put("user/1", { name: "Jack" });
 * console.log(await dnd.get("user/1"));
 * await dnd.close();
 * ```
 *
 * @module
 */
export type { AdminApi, ExportOptions, ForgetOptions, ImportResult } from "./api/admin.ts";
export type {
  ClusterInfo,
  Health,
  Issue,
  IssueCode,
  KeyDiagnostics,
  Member,
  Readiness,
  ReplicaVersion,
  Ring,
  RingMember,
} from "./api/cluster.ts";
export { type ExportLine, serializeExport } from "./api/export_format.ts";
export type { BatchOperation, KeyValue, Updater } from "./api/key_value.ts";
export type {
  CallOptions,
  ConsistencyLevel,
  DeletePrefixOptions,
  EntriesOptions,
  IncrementOptions,
  ListOptions,
  PatchOptions,
  PutOptions,
  ReadOptions,
  TouchOptions,
  UpdateOptions,
  WatchOptions,
  WriteOptions,
} from "./api/options.ts";
export type {
  BatchResult,
  Change,
  DeleteResult,
  Item,
  Page,
  UpdateResult,
  WriteResult,
} from "./api/results.ts";
export { type Client, type ClientOptions, createClient } from "./create_client.ts";
export {
  DndError,
  type DndErrorCode,
  type DndErrorOptions,
  type HttpErrorCode,
  type WriteOutcome,
} from "./errors.ts";
export type { Fetch, FetchResponse } from "./http/request.ts";
