// The two types of a key. A hash is a JSON object of strings with a media type of its own, so HTTP
// clients and the dashboard can read it. Any other value is a string.
import { isUtf8 } from "node:buffer";
import { BINARY_TYPE, TEXT_TYPE } from "@dnd/api";
import type { StoredValue, ValueHeader } from "../host.ts";
import { escapeBytes, unescapeBytes } from "../keys.ts";
import { ReplyError } from "../reply.ts";
import { AppendedString } from "./appended_string.ts";
import { EditedHash, type Fields } from "./edited_hash.ts";

export const HASH_TYPE = "application/vnd.dnd.redis-hash+json";

const NO_BYTES = new Uint8Array();

const JSON_STRING = /"[^"\\]*(?:\\.[^"\\]*)*"/g;

const NON_ASCII_JSON_ESCAPE = /\\u(?!00[0-7])[0-9a-fA-F]{4}/;

/**
 * The hash that was last decoded or encoded. Without this cache, each command of a transaction or a
 * script, and each read of a hot key, would parse the same hash again.
 */
let latestHash: { value: Uint8Array; fields: Fields } | undefined;

/**
 * A value that commands have changed, and that is encoded only when its bytes are needed. If each
 * HSET or APPEND of a transaction or a script encoded it, their cost would be quadratic.
 */
export class Draft implements StoredValue {
  readonly content: AppendedString | EditedHash;
  readonly expiresAt: number | undefined;
  #value: Uint8Array | undefined;

  constructor(content: AppendedString | EditedHash, expiresAt: number | undefined) {
    this.content = content;
    this.expiresAt = expiresAt;
  }

  get value(): Uint8Array {
    const { content } = this;
    this.#value ??=
      content instanceof AppendedString ? content.subarray() : encodeHash(content.takeFields());
    return this.#value;
  }

  get contentType(): string {
    return this.content instanceof AppendedString ? stringTypeOf(this.value) : HASH_TYPE;
  }
}

/** Stands in for a value of which the commands need only the header. */
export class Unloaded implements StoredValue {
  readonly size: number;
  readonly contentType: string | undefined;
  readonly expiresAt: number | undefined;

  constructor({ size = 0, contentType, expiresAt }: ValueHeader) {
    this.size = size;
    this.contentType = contentType;
    this.expiresAt = expiresAt;
  }

  get value(): never {
    throw new TypeError("A step has read a value after declaring that it needs only the header");
  }
}

/** Returns the media type under which HTTP clients and the dashboard can show a string. */
export function stringTypeOf(value: Uint8Array): string {
  return isUtf8(value) ? TEXT_TYPE : BINARY_TYPE;
}

/** Returns what a value consists of, without encoding a draft. Its `length` is in bytes. */
export function contentOf(stored: StoredValue | null | undefined): Draft["content"] | Uint8Array {
  return stored instanceof Draft ? stored.content : (stored?.value ?? NO_BYTES);
}

export function toField(bytes: Buffer): string {
  return escapeBytes(bytes).toString("latin1");
}

export function fromField(field: string): Buffer {
  return unescapeBytes(Buffer.from(field, "latin1"));
}

export function typeOf(stored: StoredValue): "string" | "hash" {
  if (stored instanceof Draft) {
    return stored.content instanceof AppendedString ? "string" : "hash";
  }
  return stored.contentType?.split(";")[0] === HASH_TYPE ? "hash" : "string";
}

/** Takes an absent key for an empty string, and throws WRONGTYPE for a hash. */
export function stringOf(current: StoredValue | undefined): AppendedString | Uint8Array {
  checkType(current, "string");
  return contentOf(current) as AppendedString | Uint8Array;
}

/** Like `stringOf(current).length`, without needing the bytes. */
export function stringLengthOf(current: StoredValue | undefined): number {
  checkType(current, "string");
  return current instanceof Unloaded ? current.size : contentOf(current).length;
}

/** @throws {ReplyError} WRONGTYPE, or an error if an HTTP client has stored a malformed hash */
export function fieldsOf(current: StoredValue | undefined): Fields {
  checkType(current, "hash");
  if (current === undefined) {
    return new Map();
  }
  const content = contentOf(current);
  if (content instanceof EditedHash) {
    return content.fields;
  }
  if (latestHash?.value !== current.value) {
    const { value } = current;
    const cached =
      latestHash && Buffer.compare(latestHash.value, value) === 0 ? latestHash.fields : undefined;
    latestHash = { value, fields: cached ?? decodeHash(value) };
  }
  return latestHash.fields;
}

function encodeHash(fields: Fields): Uint8Array {
  const members: string[] = [];
  fields.forEach((value, name) => members.push(`${JSON.stringify(name)}:${JSON.stringify(value)}`));
  latestHash = { value: Buffer.from(`{${members.join(",")}}`, "latin1"), fields };
  return latestHash.value;
}

function checkType(current: StoredValue | undefined, expected: "string" | "hash"): void {
  if (current !== undefined && typeOf(current) !== expected) {
    throw new ReplyError("WRONGTYPE Operation against a key holding the wrong kind of value");
  }
}

function decodeHash(value: Uint8Array): Fields {
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.length);
  const json = bytes.toString("latin1");
  if (isUtf8(bytes) && !NON_ASCII_JSON_ESCAPE.test(json)) {
    return parseFields(json);
  }

  // An HTTP client may have written characters in another form than their UTF-8.
  const encode = (text: string) => Buffer.from(text).toString("latin1");
  const fields = [...parseFields(bytes.toString())];
  return new Map(fields.map(([name, text]) => [encode(name), encode(text)]));
}

function parseFields(json: string): Fields {
  const fields = parseObjectOfStrings(json);
  if (fields === undefined) {
    throw new ReplyError("ERR the hash is not a JSON object of strings: correct it over HTTP");
  }

  // A JavaScript object moves numeric field names to the front. To restore the order of the
  // fields, parse the strings as a flat list of alternating names and values.
  const [firstName = ""] = fields.keys();
  if (/^\d+$/.test(firstName)) {
    const texts = JSON.parse(`[${json.match(JSON_STRING)?.join(",") ?? ""}]`) as string[];
    fields.clear();
    for (let index = 0; index + 1 < texts.length; index += 2) {
      fields.set(texts[index] as string, texts[index + 1] as string);
    }
  }
  return fields;
}

function parseObjectOfStrings(json: string): Map<string, string> | undefined {
  try {
    if (!json.trimStart().startsWith("{")) {
      return undefined;
    }
    const entries = Object.entries(JSON.parse(json) as Record<string, string>);
    return entries.every(([, value]) => typeof value === "string") ? new Map(entries) : undefined;
  } catch {
    return undefined;
  }
}
