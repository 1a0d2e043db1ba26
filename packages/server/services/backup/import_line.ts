// One line of an import. It is an entry of an export, or an item of a list with values: in the form
// of the HTTP API, or in that of the client and of `dnd ls --values --json`.
import {
  DndError,
  encodeValue,
  findJsonError,
  hasCode,
  invalidArgument,
  isJsonType,
  scanJson,
  type StoredValue,
} from "@dnd/api";
import { checkValueSize } from "@dnd/replication";
import { z } from "zod";
import { decodeBytes } from "../item.ts";
import { type JsonLimits, parseBoundedJson, validate } from "../validation.ts";

/** An entry has about twenty tokens. The margin lets the schema explain ordinary mistakes. */
const LINE_LIMITS: JsonLimits = { maxTokens: 1_000, remedy: "each line must be one entry" };

/** A longer line is not parsed a second time to explain its error. */
const MAX_EXPLAINED_LENGTH = 65_536;

const timeSchema = z.iso.datetime({
  offset: true,
  error:
    "expected an RFC 3339 time with its zone, such as 2029-03-04T10:00:00Z or 2029-03-04T11:00:00+01:00",
});

/** A line of an export that holds an entry. */
export const exportEntrySchema = z.strictObject({
  key: z.string(),
  encoding: z.enum(["utf8", "base64"]).default("utf8"),
  value: z.string(),
  contentType: z.string().default("application/json"),
  expires: timeSchema.optional(),
  etag: z.string().optional(),
  deleted: z.literal(true).optional(),
});

const importLineSchema = exportEntrySchema.extend({
  encoding: z.enum(["json", "utf8", "base64"]).optional(),
  value: z.unknown().optional(),
  // RFC 3339 also allows a lower-case `t` or `z`, and a space between the date and the time. The
  // offsets `+0100` of strftime and `+01` of PostgreSQL are just as unambiguous.
  expires: z
    .string()
    .transform((text) => withFullOffset(text.toUpperCase().replace(" ", "T")))
    .pipe(timeSchema)
    .nullish(),
  expiresAt: z.int().nullish(),
  // An import is a new write, so it ignores these, as it does `etag`.
  version: z.string().optional(),
  size: z.int().optional(),
  modified: z.string().optional(),
  modifiedAt: z.number().optional(),
  degraded: z.boolean().optional(),
});

/** @throws {DndError} if the line is not a valid entry */
export function parseImportLine(
  text: string,
  maxValueBytes: number,
): StoredValue & { key: string; deleted: boolean } {
  const { fields, valueText } = cutOutValue(text);
  const line = validate(importLineSchema, parseFields(fields, text));
  const { key, contentType, expires, version, deleted = false } = line;
  if (valueText === undefined) {
    const message = "The entry has no value: list with values=true, or with `dnd ls --values`";
    throw invalidArgument(message);
  }
  if (deleted && valueText !== '""') {
    throw invalidArgument(
      'The entry has both a value and "deleted": remove that field to store it',
    );
  }

  // Without `encoding`, the value in an export line is text. An item from the client library, which
  // is recognized by its `version` field, embeds a JSON value directly instead.
  const { encoding = version !== undefined && isJsonType(contentType) ? "json" : "utf8" } = line;
  const bytes =
    encoding === "json"
      ? Buffer.from(valueText)
      : decodeBytes({ encoding, value: parseString(valueText, encoding) });
  checkValueSize(bytes, maxValueBytes);

  const expiresAt =
    typeof expires === "string" ? Date.parse(expires) : (line.expiresAt ?? undefined);
  return { key, ...encodeValue(bytes, contentType), expiresAt, deleted };
}

/** Reports a syntax error as it is in the whole line, where its position is a different one. */
function parseFields(fields: string, line: string): unknown {
  try {
    return parseBoundedJson(fields, LINE_LIMITS);
  } catch (error) {
    const isExplained = hasCode(error, "invalid-json") && line.length <= MAX_EXPLAINED_LENGTH;
    const reason = isExplained ? findJsonError(line) : undefined;
    throw reason === undefined ? error : new DndError("invalid-json", `Invalid JSON: ${reason}`);
  }
}

function withFullOffset(time: string): string {
  return time.replace(/(:[\d.]+[+-]\d\d)(\d\d)?$/, (_, start: string, minutes: string = "00") => {
    return `${start}:${minutes}`;
  });
}

/** Separates the text of the value from the other fields, because parsing would round numbers. */
function cutOutValue(text: string): { fields: string; valueText?: string } {
  let previousToken = "";
  let valueStart: number | undefined;
  let span: { start: number; end: number } | undefined;

  scanJson(text, (start, end, depth) => {
    if (depth !== 1) {
      return;
    }

    const token = text.slice(start, end);
    if (token === ":" && previousToken === '"value"') {
      valueStart = end;
    } else if (valueStart !== undefined && (token === "," || token === "}")) {
      span = { start: valueStart, end: start };
      valueStart = undefined;
    }
    previousToken = token;
  });

  if (span === undefined) {
    return { fields: text };
  }
  const valueText = text.slice(span.start, span.end).trim();
  return { fields: `${text.slice(0, span.start)}null${text.slice(span.end)}`, valueText };
}

function parseString(valueText: string, encoding: string): string {
  if (!valueText.startsWith('"')) {
    const message = `Invalid value: expected a string of ${encoding} text, or "encoding": "json"`;
    throw invalidArgument(message);
  }
  return parseBoundedJson(valueText, LINE_LIMITS) as string;
}
