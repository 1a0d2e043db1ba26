/**
 * The value codec shared by the store, the server and the client. This entry point has no
 * dependencies and runs in browsers.
 *
 * @example
 * ```ts
 * import { decodeValue, encodeValue } from "@dnd/protocol/value";
 *
 * const { bytes, contentType } = encodeValue({ name: "Jack" });
 * console.log(decodeValue(bytes, contentType)); // { name: "Jack" }
 * ```
 *
 * @module
 */
export { decodeUtf8, decodeValue, type EncodedValue, encodeValue, isWellFormed } from "./codec.ts";
export { checkJsonDepth, hasInexactNumber, MAX_JSON_DEPTH, scanJson } from "./json.ts";
export { contentTypeOf, isFormType, isJsonType, isTextType } from "./media_type.ts";
export { applyMergePatch } from "./merge_patch.ts";
export { ValueError } from "./value_error.ts";
