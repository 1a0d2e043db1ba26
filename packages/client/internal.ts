/**
 * Wire formats and helpers that `@dnd/server` shares with the client, so that both ends of the HTTP
 * API use the same definitions. This entry point is not covered by semantic versioning.
 *
 * @module
 */
export { decodeValue, type EncodedValue, isJsonType, isTextType } from "@dnd/protocol/value";
export { Backoff } from "./api/backoff.ts";
export { BulkWrite } from "./api/bulk_write.ts";
export { formatDuration, parseDuration } from "./api/duration.ts";
export { ExportVerifier } from "./api/export_format.ts";
export { addImportFailure } from "./api/import_failures.ts";
export { checkAmount, checkIncrementOptions } from "./api/increment.ts";
export { splitLines } from "./api/split_lines.ts";
export { runUpdate } from "./api/update.ts";
export {
  type BytesAsText,
  bytesToText,
  encodePatch,
  encodeValue,
  textToBytes,
} from "./api/value.ts";
export { type WireItem, type WireOperation, type WireResult, writeEtag } from "./api/wire.ts";
export { invalidArgument } from "./errors.ts";
