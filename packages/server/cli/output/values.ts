// How the command line prints stored values. JSON is never parsed and serialized again, which would
// round 64-bit ids, turn `1.10` into `1.1`, and reorder the members whose names are integers.
import { isUtf8 } from "node:buffer";
import { decodeValue, hasInexactNumber, invalidArgument, isJsonType, scanJson } from "@dnd/api";
import { escapeControls, escapeJson, escapeLines, toEscapedJson } from "./escape.ts";
import { formatCount } from "./output.ts";

/** An item whose value was read with the option `raw`. */
interface RawItem {
  contentType: string;
  value?: Uint8Array;
}

/** Formats a value as one line. A binary value is shown as its size. */
export function formatValue(item: RawItem): string {
  const content = contentOf(item);
  return content.kind === "binary"
    ? formatCount(content.bytes.length, "byte")
    : escapeControls(content.kind === "json" ? toOneLine(content.text) : content.text);
}

/**
 * Formats a whole value for a terminal, which would obey the control characters in it.
 *
 * @throws {DndError} `invalid-argument` for binary data. What a terminal shows may be saved, as
 * with `kubectl exec -t`, and would be a damaged copy.
 */
export function formatForTerminal(key: string, item: Required<RawItem>): string {
  const text = Buffer.from(item.value).toString();
  const escaped = escapeLines(text);
  if (contentOf(item).kind === "binary" && (escaped !== text || !isUtf8(item.value))) {
    throw invalidArgument(
      `Cannot print ${JSON.stringify(key)} on a terminal: it has ${formatValue(item)} of binary ` +
        "data. Pass --json, use a pipe, or omit the -t of kubectl, docker or ssh",
    );
  }
  return `${escaped}\n`;
}

/**
 * Formats a result and its value as one line of JSON. With the field `encoding`, the value is a
 * string that holds the stored bytes. That is also so for JSON with a number that the reader's
 * parser would round.
 */
export function formatJsonWithValue(
  { value, ...fields }: { value?: Uint8Array },
  contentType: string,
): string {
  const content = contentOf({ value, contentType });
  if (content.kind === "binary") {
    return toEscapedJson({
      ...fields,
      encoding: "base64",
      value: content.bytes.toString("base64"),
    });
  }
  if (content.kind === "text") {
    return toEscapedJson({ ...fields, value: content.text });
  }
  if (hasInexactNumber(content.text)) {
    return toEscapedJson({ ...fields, encoding: "utf8", value: content.text });
  }
  return `${toEscapedJson(fields).slice(0, -1)},"value":${escapeJson(toOneLine(content.text))}}`;
}

/** A value that does not match its media type counts as binary. */
function contentOf({
  value = new Uint8Array(),
  contentType,
}: RawItem): { kind: "json" | "text"; text: string } | { kind: "binary"; bytes: Buffer } {
  const bytes = Buffer.from(value);
  if (decodeValue(bytes, contentType) instanceof Uint8Array) {
    return { kind: "binary", bytes };
  }
  return { kind: isJsonType(contentType) ? "json" : "text", text: bytes.toString() };
}

/** Removes the whitespace between the tokens of JSON text, if it has line breaks or tabs. */
function toOneLine(json: string): string {
  if (!/[\r\n\t]/.test(json)) {
    return json;
  }

  const tokens: string[] = [];
  scanJson(json, (start, end) => tokens.push(json.slice(start, end)));
  return tokens.join("");
}
