// The types of a key. A collection is told by its media type, and any other value is a string.
import { isUtf8 } from "node:buffer";
import { BINARY_TYPE, TEXT_TYPE } from "@dnd/api";
import { type Collection, EditedCollection } from "../collections/edited_collection.ts";
import { COLLECTION_TYPES, type CollectionType, decode } from "../collections/encoding.ts";
import { decodeOnce } from "../collections/setup.ts";
import type { StoredValue, ValueHeader } from "../host.ts";
import { ReplyError } from "../reply.ts";
import { AppendedString } from "./appended_string.ts";

type TypeName = "string" | CollectionType["name"];

/** The start of the media type of every collection, which tells most strings at a glance. */
const MEDIA_TYPE_PREFIX = "application/vnd.dnd.redis-";

const NO_BYTES = new Uint8Array();

/**
 * A value that commands have changed, and that is encoded only when its bytes are needed. If each
 * HSET or APPEND of a transaction or a script encoded it, their cost would be quadratic.
 */
export class Draft implements StoredValue {
  readonly content: AppendedString | EditedCollection;
  readonly expiresAt: number | undefined;
  #value: Uint8Array | undefined;

  constructor(content: AppendedString | EditedCollection, expiresAt: number | undefined) {
    this.content = content;
    this.expiresAt = expiresAt;
  }

  get value(): Uint8Array {
    const { content } = this;
    this.#value ??= content instanceof AppendedString ? content.subarray() : content.encode();
    return this.#value;
  }

  get contentType(): string {
    return this.content instanceof AppendedString
      ? stringTypeOf(this.value)
      : this.content.type.mediaType;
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
    throw new TypeError("A plan has read a value after declaring that it needs only the header");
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

export function typeOf(stored: StoredValue): TypeName {
  if (stored instanceof Draft) {
    return stored.content instanceof AppendedString ? "string" : stored.content.type.name;
  }
  const { contentType = "" } = stored;
  const mediaType = contentType.startsWith(MEDIA_TYPE_PREFIX) && contentType.split(";")[0];
  return COLLECTION_TYPES.find((type) => type.mediaType === mediaType)?.name ?? "string";
}

/** Takes an absent key for an empty string, and throws WRONGTYPE for a collection. */
export function stringOf(current: StoredValue | undefined): AppendedString | Uint8Array {
  checkType(current, "string");
  return contentOf(current) as AppendedString | Uint8Array;
}

/** Like `stringOf(current).length`, without needing the bytes. */
export function stringLengthOf(current: StoredValue | undefined): number {
  checkType(current, "string");
  return current instanceof Unloaded ? current.size : contentOf(current).length;
}

/** @throws {ReplyError} WRONGTYPE, or an error if an HTTP client has stored malformed JSON */
export function collectionOf<Value>(
  current: StoredValue | undefined,
  type: CollectionType<Value>,
): Collection<Value> {
  checkType(current, type.name);
  const content = contentOf(current);
  if (content instanceof EditedCollection) {
    return content as EditedCollection<Value>;
  }
  const members =
    current === undefined
      ? new Map<string, Value>()
      : decodeOnce(current, () => decode(type, current.value));
  return { type, members, length: content.length };
}

function checkType(current: StoredValue | undefined, expected: TypeName): void {
  if (current !== undefined && typeOf(current) !== expected) {
    throw new ReplyError("WRONGTYPE Operation against a key holding the wrong kind of value");
  }
}
