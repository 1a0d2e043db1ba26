// Conversions between stored values and what the command line reads and prints.
import { isUtf8 } from "node:buffer";
import { decodeValue, hasInexactNumber, isJsonType } from "@dnd/api";
import { escapeControls } from "./escape.ts";
import { formatCount } from "./output.ts";

/** A value in `--json` output. With `encoding`, `value` is a string that holds the stored bytes. */
export interface JsonValueFields {
  encoding?: "base64" | "utf8";
  value: unknown;
}

/** Chooses the media type for a value that was given without `--type`. */
export function detectContentType(bytes: Uint8Array): string {
  if (!isUtf8(bytes)) {
    return "application/octet-stream";
  }

  try {
    JSON.parse(Buffer.from(bytes).toString());
    return "application/json";
  } catch {
    return "text/plain; charset=utf-8";
  }
}

/** Prepares a decoded value for `--json` output. Binary values are encoded as base64. */
export function valueToJson(value: unknown): JsonValueFields {
  if (value instanceof Uint8Array) {
    return { encoding: "base64", value: Buffer.from(value).toString("base64") };
  }
  return { value };
}

/**
 * Prepares stored bytes for `--json` output without losing information. A JSON document stays text
 * if parsing would round one of its numbers, such as a 64-bit id.
 */
export function storedValueToJson(bytes: Uint8Array, contentType: string): JsonValueFields {
  const value = decodeValue(bytes, contentType);
  if (value instanceof Uint8Array || !isJsonType(contentType)) {
    return valueToJson(value);
  }

  const text = Buffer.from(bytes).toString();
  return hasInexactNumber(text) ? { encoding: "utf8", value: text } : { value };
}

/** Formats a decoded value as one line. A binary value is shown as its size. */
export function previewValue(value: unknown): string {
  if (value instanceof Uint8Array) {
    return formatCount(value.length, "byte");
  }
  return escapeControls(typeof value === "string" ? value : JSON.stringify(value));
}
