// Encoding is strict, and decoding never fails. A replica must merge whatever value its peers hold
// in order to converge, so readers cannot rely on validation, and one malformed value must not
// break every list that contains it.
import { DndError, invalidArgument } from "../errors.ts";
import {
  checkJsonDepth,
  findJsonError,
  parseWithRawNumbers,
  type RawNumbers,
  stringifyJson,
  tagOf,
} from "./json.ts";
import {
  BINARY_TYPE,
  isJsonType,
  isTextType,
  JSON_TYPE,
  TEXT_TYPE,
  toStoredType,
} from "./media_type.ts";
import type { StoredValue } from "./stored_value.ts";
import { decodeText } from "./text.ts";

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
 * @param declaredType overrides the media type. Strings and bytes are stored verbatim under it,
 *   except that JSON loses a byte order mark.
 * @throws {DndError} `invalid-argument` if encoding would lose data, as for a `Map`, `Set`, `NaN`,
 *   bigint, function, cycle or lone surrogate; `invalid-json` if the content does not match a JSON
 *   media type; `unsupported-media-type` if the media type is malformed
 */
export function encodeValue(
  value: unknown,
  declaredType: string = defaultType(value),
): StoredValue & { value: Bytes; contentType: string } {
  const contentType = toStoredType(declaredType);

  if (typeof value === "string" || isBytes(value)) {
    const bytes = typeof value === "string" ? encodeText(value) : new Uint8Array(value);
    return {
      value: isJsonType(contentType) ? toStoredJson(bytes, contentType) : bytes,
      contentType,
    };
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
 * @throws {DndError} as {@linkcode encodeValue}, and `invalid-argument` for a serialized object,
 *   which as a string would replace the whole document
 */
export function encodePatch(patch: unknown): Bytes {
  if (typeof patch === "string" && /^\s*\{\s*["}]/.test(patch)) {
    throw invalidArgument(
      "Cannot patch with a string of JSON, which would replace the whole document. Pass the " +
        "object, or the JSON as a Uint8Array",
    );
  }
  if (!isBytes(patch)) {
    return encoder.encode(stringifyJson(patch));
  }

  const text = decodeText(patch, "The patch", { code: "invalid-json" });
  checkJson(text, (reason) => `Invalid patch: ${reason}. Expected JSON such as {"name": "Jack"}`);
  return encoder.encode(text);
}

/**
 * Decodes stored bytes: JSON is parsed and UTF-8 text becomes a string. Anything else, including
 * content that does not match its media type, is returned as the same bytes.
 *
 * An integer that JavaScript would round becomes a `JSON.rawJSON`, which is encoded again exactly,
 * and on which arithmetic throws.
 */
export function decodeValue(
  bytes: Uint8Array,
  contentType: string,
  { rawNumbers = "integers" }: { rawNumbers?: RawNumbers } = {},
): unknown {
  const isJson = isJsonType(contentType);
  const text = isJson || isTextType(contentType) ? decodeUtf8(bytes) : undefined;
  if (text === undefined || !isJson) {
    return text ?? bytes;
  }

  try {
    checkJsonDepth(text);
    return parseWithRawNumbers(text, rawNumbers);
  } catch (error) {
    // The bytes are the only lossless representation of JSON that is malformed, or too deep.
    if (error instanceof SyntaxError || error instanceof RangeError) {
      return bytes;
    }
    throw error;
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
  if (!text.isWellFormed()) {
    const message = "Cannot store text with a lone surrogate: call toWellFormed(), or pass bytes";
    throw invalidArgument(message);
  }
  return encoder.encode(text);
}

/** Validates JSON text, and drops its byte order mark, which the readers' parsers would refuse. */
function toStoredJson(bytes: Bytes, contentType: string): Bytes {
  const text = decodeText(bytes, `The ${contentType} value`, { code: "invalid-json" });
  checkJson(text, (reason) => {
    const remedy = "Correct it, or declare another content type, such as text/plain";
    return `Cannot store the value as ${contentType}: ${reason}. ${remedy}`;
  });

  // Valid JSON begins with ASCII, so any other first byte belongs to the mark.
  return (bytes[0] ?? 0) < 0x80 ? bytes : encoder.encode(text);
}

function checkJson(text: string, describe: (reason: string) => string): void {
  try {
    checkJsonDepth(text);
    JSON.parse(text);
  } catch (cause) {
    const reason =
      cause instanceof RangeError ? cause.message : `it is not valid JSON (${findJsonError(text)})`;
    throw new DndError("invalid-json", describe(reason), { cause });
  }
}
