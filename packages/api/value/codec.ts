// Encoding is strict, and decoding never fails. A replica must merge whatever value its peers hold
// in order to converge, so readers cannot rely on validation, and one malformed value must not
// break every list that contains it.
import { DndError, invalidArgument } from "../errors.ts";
import { parseJson, stringifyJson, tagOf } from "./json.ts";
import {
  BINARY_TYPE,
  checkMediaType,
  isJsonType,
  isTextType,
  JSON_TYPE,
  TEXT_TYPE,
} from "./media_type.ts";
import type { StoredValue } from "./stored_value.ts";

/** `Uint8Array<ArrayBuffer>`, in a form that TypeScript understands before version 5.7. */
type Bytes = ReturnType<Uint8Array["slice"]>;

const encoder = new TextEncoder();
// A byte order mark is part of the value.
const decoder = new TextDecoder("utf-8", { ignoreBOM: true, fatal: true });

/**
 * Encodes a string as UTF-8 text, a `Uint8Array` as a copy of itself, and anything else as JSON.
 *
 * JSON's conventions apply: `toJSON()` is called, so a `Date` becomes a string; a class instance
 * becomes its public fields; undefined properties are omitted; -0 becomes 0.
 *
 * @param contentType overrides the media type. Strings and bytes are stored verbatim under it.
 * @throws {DndError} `invalid-argument` if encoding would lose data, as for a `Map`, `Set`, `NaN`,
 *   bigint, function, cycle or lone surrogate; `invalid-json` if the content does not match a JSON
 *   media type; `unsupported-media-type` if the media type is malformed
 */
export function encodeValue(
  value: unknown,
  contentType: string = defaultType(value),
): StoredValue & { value: Bytes; contentType: string } {
  checkMediaType(contentType);

  if (typeof value === "string" || isBytes(value)) {
    const bytes = typeof value === "string" ? encodeText(value) : new Uint8Array(value);
    if (isJsonType(contentType)) {
      checkJson(bytes, contentType);
    }
    return { value: bytes, contentType };
  }

  if (!isJsonType(contentType)) {
    const message = `Cannot store ${typeof value} as ${contentType}: pass a string or bytes`;
    throw invalidArgument(message);
  }
  return { value: encoder.encode(stringifyJson(value)), contentType };
}

/**
 * Encodes a merge patch as JSON text. Bytes are taken to be JSON text already.
 *
 * @throws {DndError} as {@linkcode encodeValue}
 */
export function encodePatch(patch: unknown): Bytes {
  // `encodeValue` would treat a bare string as JSON that is already serialized.
  const value = typeof patch === "string" ? JSON.stringify(patch) : patch;
  try {
    return encodeValue(value, "application/json").value;
  } catch (cause) {
    if (!(cause instanceof DndError && cause.code === "invalid-json")) {
      throw cause;
    }
    // The original message suggests another media type, which a patch cannot have.
    const message = 'Invalid patch: expected JSON, such as {"name": "Jack"}';
    throw new DndError(cause.code, message, { cause });
  }
}

/**
 * Decodes stored bytes: JSON is parsed and UTF-8 text becomes a string. Anything else, including
 * content that does not match its media type, is returned as the same bytes. Never throws.
 */
export function decodeValue(bytes: Uint8Array, contentType: string): unknown {
  if (!isJsonType(contentType)) {
    return isTextType(contentType) ? (decodeUtf8(bytes) ?? bytes) : bytes;
  }

  try {
    return parseJson(decoder.decode(bytes));
  } catch {
    // The bytes are the only lossless representation of malformed JSON.
    return bytes;
  }
}

/** Decodes UTF-8, keeping a byte order mark. Returns undefined if the bytes are not UTF-8. */
export function decodeUtf8(bytes: Uint8Array): string | undefined {
  try {
    return decoder.decode(bytes);
  } catch {
    // The decoder throws only for invalid UTF-8, which the result reports.
    return undefined;
  }
}

/** Whether UTF-8 can represent a string, that is, whether it has no lone surrogate. */
export function isWellFormed(text: string): boolean {
  return !/\p{Surrogate}/u.test(text);
}

/** Like `instanceof Uint8Array`, but also for bytes from another realm. */
export function isBytes(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value) && tagOf(value) === "Uint8Array";
}

function defaultType(value: unknown): string {
  if (typeof value === "string") {
    return TEXT_TYPE;
  }
  return isBytes(value) ? BINARY_TYPE : JSON_TYPE;
}

function encodeText(text: string): Bytes {
  if (!isWellFormed(text)) {
    const message = "Cannot store text with a lone surrogate: call toWellFormed(), or pass bytes";
    throw invalidArgument(message);
  }
  return encoder.encode(text);
}

function checkJson(bytes: Uint8Array, contentType: string): void {
  try {
    parseJson(decoder.decode(bytes));
  } catch (cause) {
    const reason = cause instanceof RangeError ? cause.message : "it is not valid JSON";
    const remedy = "Correct it, or declare another type, such as Content-Type: text/plain";
    const message = `Cannot store the value as ${contentType}: ${reason}. ${remedy}`;
    throw new DndError("invalid-json", message, { cause });
  }
}
