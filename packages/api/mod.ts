/**
 * What several packages of dnd must agree on: the interfaces `KeyValue` and `AdminApi` with the
 * checks of their arguments, the error class, the hash of a key, the value codec with JSON Merge
 * Patch, and the formats of the HTTP API and of exports. Every other package with a part in a
 * request builds on it, from the client to the store. It depends only on `crc-32`, and also runs in
 * browsers.
 *
 * @example
 * ```ts
 * import { decodeValue, DndError, encodeValue } from "@dnd/api";
 *
 * const { value: bytes, contentType } = encodeValue({ name: "Jack" });
 * console.log(decodeValue(bytes, contentType)); // { name: "Jack" }
 *
 * try {
 *   encodeValue(new Map());
 * } catch (error) {
 *   console.log(error instanceof DndError && error.code); // invalid-argument
 * }
 * ```
 *
 * @module
 */

// The interfaces, and the rules that all their implementations follow.
export type {
  AdminApi,
  ExportOptions,
  ForgetOptions,
  ImportOptions,
  ImportResult,
  InitOptions,
  InitResult,
  RemovalResult,
} from "./admin/admin.ts";
export type {
  CacheStatus,
  ClusterInfo,
  CredentialStatus,
  DegradedRequests,
  Health,
  Issue,
  IssueCode,
  KeyDiagnostics,
  Member,
  Readiness,
  ReplicaVersion,
  Ring,
  RingMember,
  TaskProgress,
} from "./admin/cluster.ts";
export { CLUSTER_TIME, type ClusterTimeSource, type TimeBounds } from "./cluster_time.ts";
export { describeMemberState, ISSUE_CODES } from "./admin/cluster.ts";
export {
  createDegradedReporter,
  type DegradedAnswer,
  type DegradedOptions,
  markedItems,
  unmarkedAnswerError,
} from "./degraded.ts";
export type { ClusterEvent, History, TrafficSample } from "./admin/history.ts";
export type { BusyKey, SlowOperation, Top } from "./admin/top.ts";
export { BUCKETS_PER_PARTITION, hashKey, PARTITION_COUNT, SLOT_COUNT, slotOf } from "./key_hash.ts";
export { compareKeys } from "./key_order.ts";
export type {
  BatchOperation,
  KeyValue,
  Transaction,
  TransactionListOptions,
  TransactionOperation,
  TransactionPutOptions,
  Updater,
} from "./key_value.ts";
export type {
  BatchOptions,
  CallOptions,
  Conflict,
  ConsistencyLevel,
  DeletePrefixOptions,
  EntriesOptions,
  Increment,
  IncrementOptions,
  ListOptions,
  LockOptions,
  PatchOptions,
  PreconditionOptions,
  Preconditions,
  PutOptions,
  ReadOptions,
  RetryOptions,
  TouchOptions,
  TransactionOptions,
  TransactOptions,
  UpdateOptions,
  WatchOptions,
  InitialWatchOptions,
  WriteOptions,
} from "./options.ts";
export type {
  BatchResult,
  Change,
  Synced,
  Degradable,
  DeleteResult,
  Item,
  ItemWithValue,
  Lock,
  Page,
  UpdateResult,
  WriteResult,
} from "./results.ts";
export {
  atIndex,
  DndError,
  type DndErrorCode,
  type DndErrorOptions,
  hasCode,
  HTTP_STATUS_BY_CODE,
  type HttpErrorCode,
  ignoreNotFound,
  invalidArgument,
  isError,
  mapOperations,
  rethrowUnapplied,
  type WriteOutcome,
} from "./errors.ts";
export {
  isReadOnly,
  kindOf,
  type OperationKind,
  type OperationName,
  OPERATIONS,
  type OperationWith,
} from "./operations.ts";
export { BulkWrite } from "./bulk_write.ts";
export { addImportFailure, withImportProgress } from "./admin/import_failures.ts";
export {
  DEADLINE_GRACE_MS,
  DEFAULT_TIMEOUT_MS,
  MAX_KEY_BYTES,
  MAX_VALUE_BYTES_HEADER,
  PACED_PRIORITY,
  PACED_TIMEOUT_MS,
  TIMEOUT_ADVICE,
  WATCH_HEARTBEAT_INTERVAL_MS,
  WATCH_PULSE,
} from "./limits.ts";
export {
  checkIncrement,
  checkKeyText,
  checkLevel,
  checkLimit,
  checkPreconditions,
  checkPrefix,
  LEVEL_NAMES,
  normalizePreconditions,
} from "./arguments.ts";
export {
  idempotencyKeyInLane,
  LANE_MARK,
  MAX_TAG_AGE_MS,
  MAX_TAG_LEAD_MS,
  type RepeatTag,
  UUID_V7_PATTERN,
} from "./repeats.ts";
export { checkOperationFields, guardMethods } from "./method_guards.ts";
export {
  type AsyncScope,
  createAsyncScope,
  OUTSIDE_TRANSACT,
  type TransactExemption,
} from "./transact_scope.ts";
export { checkArgument, checkOptions, type OptionTypes } from "./option_types.ts";

// The value codec.
export { decodeUtf8, decodeValue, encodePatch, encodeValue, isBytes } from "./value/codec.ts";
export {
  checkJsonDepth,
  findJsonError,
  hasInexactNumber,
  hasNumber,
  keepLargeIntegers,
  type RawNumbers,
  scanJson,
} from "./value/json.ts";
export { classifyText } from "./value/type_guess.ts";
export {
  BINARY_TYPE,
  contentTypeOf,
  isFormType,
  isJsonType,
  isTextType,
  JSON_TYPE,
  TEXT_TYPE,
} from "./value/media_type.ts";
export { type JsonTree, mergePatch, parseTree, serializeTree } from "./value/merge_patch.ts";
export { decodeText } from "./value/text.ts";

// The formats of the HTTP API.
export { type BytesAsText, bytesToText, textToBytes } from "./wire/bytes_as_text.ts";
export { DURATION_PATTERN, formatDuration, parseDuration } from "./wire/duration.ts";
export {
  type ExportFailure,
  type ExportLine,
  ExportVerifier,
  parseExportFailure,
  serializeExport,
} from "./wire/export_format.ts";
export {
  CLIENT_HEADER,
  CONTENDED_HEADER,
  DEGRADED_HEADER,
  readEtag,
  type WireGrants,
  type WireDeleteProgress,
  type WireItem,
  type WireOperation,
  type WirePartitions,
  type WireResult,
  writeEtag,
} from "./wire/messages.ts";
export { type ImportSource, readImportLines } from "./wire/import_source.ts";
export { splitLines } from "./wire/split_lines.ts";
export { versionAt, versionTime } from "./wire/version_time.ts";
export type {
  Changed,
  ChangeFunction,
  FoundKey,
  KeysChangeFunction,
  LikelyEffect,
  StoredValue,
} from "./value/stored_value.ts";
