// Converts between a stored value and the content of a text area, so that an edit changes no byte
// but those that the user has edited. A value for which that is impossible has no editable text.
import { decodeUtf8, findJsonError, isJsonType, isTextType } from "@dnd/api";
import { compactJson, formatJson } from "./format_json.ts";

const LINE_ENDING = /\r\n|\r|\n/g;

/** The "binary data bytes" of the MIME Sniffing Standard: control characters that text lacks. */
// oxlint-disable-next-line no-control-regex
const BINARY_DATA = /[\x00-\x08\x0b\x0e-\x1a\x1c-\x1f]/;

/** What a text area does not preserve. It turns every line ending into a line feed. */
export interface Layout {
  lineEnding: string;
  /** Whether the value is JSON without whitespace, which is indented only for display. */
  isCompact: boolean;
}

export type EditableText =
  | { kind: "text"; text: string; layout: Layout }
  | { kind: "read-only"; reason: "binary" | "not-utf-8" | "mixed-line-endings" };

/** Whether a media type names no character set, or one that agrees with UTF-8. */
export function allowsUtf8(contentType: string): boolean {
  return isTextType(contentType.replace(/^[^;]*/, "text/plain"));
}

export function toEditableText(value: Uint8Array, contentType: string): EditableText {
  const isJson = isJsonType(contentType);
  const stored = decodeUtf8(value);

  // No list of text formats is complete, so the bytes decide unless the type declares text.
  const isDeclaredText = isJson || /^text\//i.test(contentType);
  if (!isDeclaredText && (stored === undefined || BINARY_DATA.test(stored))) {
    return { kind: "read-only", reason: "binary" };
  }
  if (stored === undefined || !allowsUtf8(contentType)) {
    return { kind: "read-only", reason: "not-utf-8" };
  }

  const [lineEnding = "\n", otherEnding] = new Set(stored.match(LINE_ENDING));
  if (otherEnding !== undefined) {
    return { kind: "read-only", reason: "mixed-line-endings" };
  }

  const isCompact = isJson && findJsonError(stored) === undefined && compactJson(stored) === stored;
  const text = isCompact ? formatJson(stored) : stored.replace(LINE_ENDING, "\n");
  return { kind: "text", text, layout: { lineEnding, isCompact } };
}

/** The inverse of {@linkcode toEditableText}. Text with a compact layout must be valid JSON. */
export function fromEditableText(text: string, layout: Layout): Uint8Array<ArrayBuffer> {
  const stored = layout.isCompact ? compactJson(text) : text.replaceAll("\n", layout.lineEnding);
  return new TextEncoder().encode(stored);
}
