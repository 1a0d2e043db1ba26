// The two types of a key. A hash is a JSON object of strings with a media type of its own, so HTTP
// clients and the dashboard can read it. Any other value is a string.
import type { StoredValue } from "../host.ts";
import { ReplyError } from "../reply.ts";

export const HASH_TYPE = "application/vnd.dnd.redis-hash+json";

const JSON_STRING = /"[^"\\]*(?:\\.[^"\\]*)*"/g;

/** The fields of a hash in the order of their creation. Names and values are escaped like keys. */
export type Fields = ReadonlyMap<string, string>;

/**
 * The hash that was last decoded or encoded. Without this cache, each command of a transaction or a
 * script would parse the same hash again.
 */
let latestHash: { value: Uint8Array; fields: Fields } | undefined;

export function typeOf({ contentType }: StoredValue): "string" | "hash" {
  return contentType?.split(";")[0] === HASH_TYPE ? "hash" : "string";
}

/** @throws {ReplyError} WRONGTYPE */
export function stringOf(current: StoredValue | undefined): Uint8Array | undefined {
  checkType(current, "string");
  return current?.value;
}

/** @throws {ReplyError} WRONGTYPE, or an error if an HTTP client has stored a malformed hash */
export function fieldsOf(current: StoredValue | undefined): Fields {
  checkType(current, "hash");
  if (current === undefined) {
    return new Map();
  }
  if (latestHash?.value !== current.value) {
    latestHash = { value: current.value, fields: decodeHash(current.value) };
  }
  return latestHash.fields;
}

export function encodeHash(fields: Fields): Uint8Array {
  const members: string[] = [];
  fields.forEach((value, name) => members.push(`${JSON.stringify(name)}:${JSON.stringify(value)}`));
  latestHash = { value: Buffer.from(`{${members.join(",")}}`), fields };
  return latestHash.value;
}

function checkType(current: StoredValue | undefined, expected: "string" | "hash"): void {
  if (current !== undefined && typeOf(current) !== expected) {
    throw new ReplyError("WRONGTYPE Operation against a key holding the wrong kind of value");
  }
}

function decodeHash(value: Uint8Array): Fields {
  const json = Buffer.from(value.buffer, value.byteOffset, value.length).toString();
  if (!isObjectOfStrings(json)) {
    throw new ReplyError("ERR the hash is not a JSON object of strings: correct it over HTTP");
  }

  // A JavaScript object would move numeric field names to the front. To keep the order of the
  // fields, parse the strings as a flat list of alternating names and values.
  const texts = JSON.parse(`[${json.match(JSON_STRING)?.join(",") ?? ""}]`) as string[];
  const fields = new Map<string, string>();
  for (let index = 0; index + 1 < texts.length; index += 2) {
    fields.set(texts[index] as string, texts[index + 1] as string);
  }
  return fields;
}

function isObjectOfStrings(json: string): boolean {
  try {
    const isObject = json.trimStart().startsWith("{");
    return (
      isObject &&
      Object.values(JSON.parse(json) as object).every((value) => typeof value === "string")
    );
  } catch {
    return false;
  }
}
