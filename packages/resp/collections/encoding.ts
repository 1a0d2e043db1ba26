// A collection is a hash, a set or a sorted set. Each is stored as one JSON value with a media type
// of its own, so HTTP clients and the dashboard can read it:
//
//     hash         {"name":"Jack"}
//     set          ["red","green"]
//     sorted set   {"jack":1.5,"jill":"inf"}
import { isUtf8 } from "node:buffer";
import { escapeBytes, unescapeBytes } from "../keys.ts";
import { ReplyError, toText } from "../reply.ts";
import { asSetup } from "./setup.ts";

/**
 * The members of a collection in the order of their creation. Strings are escaped like keys, and
 * have one character for each byte of their UTF-8, which is slow to decode for binary data.
 */
export type Members<Value> = ReadonlyMap<string, Value>;

export interface CollectionType<Value = unknown> {
  /** The reply to TYPE. */
  name: "hash" | "set" | "zset";
  mediaType: string;
  /** What the JSON must be, for error messages. */
  shape: string;
  brackets: "{}" | "[]";
  encodeMember(name: string, value: Value): string;
  /** Takes a JSON text with these brackets. Returns undefined if it has another shape. */
  parse(json: string): Map<string, Value> | undefined;
}

export const HASH: CollectionType<string> = {
  name: "hash",
  mediaType: "application/vnd.dnd.redis-hash+json",
  shape: "object of strings",
  brackets: "{}",
  encodeMember: (name, value) => `${JSON.stringify(name)}:${JSON.stringify(value)}`,
  parse: parseHash,
};

export const SET: CollectionType<true> = {
  name: "set",
  mediaType: "application/vnd.dnd.redis-set+json",
  shape: "array of strings",
  brackets: "[]",
  encodeMember: (name) => JSON.stringify(name),
  parse: parseSet,
};

export const SORTED_SET: CollectionType<number> = {
  name: "zset",
  mediaType: "application/vnd.dnd.redis-zset+json",
  shape: "object of numbers",
  brackets: "{}",
  encodeMember: (name, score) => `${JSON.stringify(name)}:${encodeScore(score)}`,
  parse: parseSortedSet,
};

export const COLLECTION_TYPES: readonly CollectionType[] = [HASH, SET, SORTED_SET];

/** JSON has no numbers for these scores. */
const INFINITIES = new Map<unknown, number>([
  ["inf", Infinity],
  ["-inf", -Infinity],
]);

const JSON_STRING = /"[^"\\]*(?:\\.[^"\\]*)*"/g;

const NON_ASCII_JSON_ESCAPE = /\\u(?!00[0-7])[0-9a-fA-F]{4}/;

/** The UTF-8 of U+FFFD, with which keys.ts starts an escape sequence. */
const ESCAPE = "\xef\xbf\xbd";

/**
 * The collection that was last decoded or encoded. Without this cache, each command of a
 * transaction or a script, and each read of a hot key, would parse the same value again.
 */
let latest: Encoded | undefined;

interface Encoded {
  type: CollectionType;
  value: Uint8Array;
  members: Members<unknown>;
  /** Whether `encode` has produced the value. An HTTP client may spell its members differently. */
  isCanonical: boolean;
}

/** How a collection differs from an earlier one. A change to null is a removal. */
interface Difference<Value> {
  base: Members<Value>;
  changes: Members<Value | null>;
}

/** Each change takes a search of the whole text, so many cost more than encoding every member. */
const MAX_SPLICED_CHANGES = 8;

/** Returns an argument as it is stored in a collection. */
export function toStored(bytes: Buffer): string {
  return escapeBytes(bytes).toString("latin1");
}

/** Reverses `toStored`, and returns one character for each byte. */
export function fromStored(stored: string): string {
  return stored.includes(ESCAPE) ? toText(unescapeBytes(Buffer.from(stored, "latin1"))) : stored;
}

/** @param difference saves encoding the other members, if its base was the last to be encoded */
export function encode<Value>(
  type: CollectionType<Value>,
  members: Members<Value>,
  difference?: Difference<Value>,
): Uint8Array {
  const [open, close] = type.brackets;
  const body = (difference && splice(type, difference)) ?? encodeMembers(type, members);
  const value = Buffer.from(`${open}${body}${close}`, "latin1");
  latest = { type, value, members, isCanonical: true };
  return value;
}

function encodeMembers<Value>(type: CollectionType<Value>, members: Members<Value>): string {
  const parts: string[] = [];
  members.forEach((value, name) => parts.push(type.encodeMember(name, value)));
  return parts.join(",");
}

/** Like `encodeMembers`, by editing the JSON of the base. Returns undefined if it cannot. */
function splice<Value>(
  type: CollectionType<Value>,
  { base, changes }: Difference<Value>,
): string | undefined {
  const isWorthwhile = base.size > 0 && changes.size <= MAX_SPLICED_CHANGES;
  if (latest?.members !== base || !latest.isCanonical || !isWorthwhile) {
    return undefined;
  }

  // Put every member between two commas.
  let text = `,${toText(latest.value.subarray(1, -1))},`;
  for (const [name, value] of changes) {
    const next = value === null ? "" : `${type.encodeMember(name, value)},`;
    const previous = base.get(name);
    if (previous === undefined) {
      text += next;
      continue;
    }

    const wanted = `,${type.encodeMember(name, previous)},`;
    const start = text.indexOf(wanted);
    // Strings that consist of punctuation can make the text of a member appear a second time.
    if (text.includes(wanted, start + 1)) {
      return undefined;
    }
    text = `${text.slice(0, start)},${next}${text.slice(start + wanted.length)}`;
  }
  return text.slice(1, -1);
}

/** @throws {ReplyError} if an HTTP client has stored a malformed collection */
export function decode<Value>(type: CollectionType<Value>, value: Uint8Array): Members<Value> {
  if (latest?.type === type && (latest.value === value || !Buffer.compare(latest.value, value))) {
    latest.value = value;
  } else {
    latest = { type, value, members: asSetup(() => parseMembers(type, value)), isCanonical: false };
  }
  return latest.members as Members<Value>;
}

function parseMembers(type: CollectionType, value: Uint8Array): Members<unknown> {
  const json = toText(value);
  if (isUtf8(value) && !NON_ASCII_JSON_ESCAPE.test(json)) {
    return parseOrThrow(type, json);
  }

  // An HTTP client may have written characters in another form than their UTF-8.
  const toUtf8 = (text: string) => toText(Buffer.from(text));
  const members = [...parseOrThrow(type, Buffer.from(value).toString())];
  return new Map(
    members.map(([name, item]) => [toUtf8(name), typeof item === "string" ? toUtf8(item) : item]),
  );
}

function parseOrThrow(type: CollectionType, json: string): Members<unknown> {
  let members: Members<unknown> | undefined;
  try {
    members = json.trimStart()[0] === type.brackets[0] ? type.parse(json) : undefined;
  } catch {
    // Malformed JSON gets the same error as JSON of another shape.
  }

  if (members === undefined) {
    throw new ReplyError(`ERR the ${type.name} is not a JSON ${type.shape}: correct it over HTTP`);
  }
  return members;
}

function parseHash(json: string): Map<string, string> | undefined {
  const entries = Object.entries(JSON.parse(json) as Record<string, string>);
  if (!entries.every(([, value]) => typeof value === "string")) {
    return undefined;
  }
  if (!/^\d+$/.test(entries[0]?.[0] ?? "")) {
    return new Map(entries);
  }

  // A JavaScript object moves numeric field names to the front. To restore the order of the
  // fields, parse the strings as a flat list of alternating names and values.
  const texts = JSON.parse(`[${json.match(JSON_STRING)?.join(",") ?? ""}]`) as string[];
  const fields = new Map<string, string>();
  for (let index = 0; index + 1 < texts.length; index += 2) {
    fields.set(texts[index] as string, texts[index + 1] as string);
  }
  return fields;
}

function parseSet(json: string): Map<string, true> | undefined {
  const names = JSON.parse(json) as unknown[];
  return names.every((name) => typeof name === "string")
    ? new Map(names.map((name) => [name, true]))
    : undefined;
}

function parseSortedSet(json: string): Map<string, number> | undefined {
  const scores = new Map<string, number>();
  for (const [name, item] of Object.entries(JSON.parse(json) as Record<string, unknown>)) {
    const score = typeof item === "number" ? item : INFINITIES.get(item);
    if (score === undefined) {
      return undefined;
    }
    scores.set(name, score);
  }
  return scores;
}

function encodeScore(score: number): string {
  if (Number.isFinite(score)) {
    return String(score);
  }
  return score > 0 ? '"inf"' : '"-inf"';
}
