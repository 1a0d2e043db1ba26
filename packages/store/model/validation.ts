// The limits on keys, values and entries. Everything is checked before it is written, because a
// stored entry is replicated to every replica and must remain readable there.
import { inspect } from "node:util";
import { isUint8Array } from "node:util/types";
import { checkKeyText, DndError, encodeValue, type StoredValue } from "@dnd/api";
import { type Entry, isInternalKey, isRecordKey, ownerOf } from "@dnd/protocol";
import { isVersion } from "./version.ts";

const MAX_CONTENT_TYPE_BYTES = 256;
const MAX_VALUE_BYTES = 16 * 1024 * 1024;

/** The limit for an internal key, whose value may contain a whole user entry, as in Paxos state. */
const MAX_INTERNAL_VALUE_BYTES = MAX_VALUE_BYTES + 1024 * 1024;

const MAX_TTL_MS = 1e13;

/** The latest expiry time. It fits the name of a GC row, and the four-digit year of RFC 3339. */
const MAX_EXPIRES_AT = Date.UTC(5000, 0);

/**
 * Checks that a key is well-formed text of 1 to 2,048 bytes in UTF-8, and is not an internal key.
 *
 * @throws {DndError} `invalid-key` or `key-too-large`
 */
export function checkKey(key: string): void {
  checkKeyText(key);
  if (isInternalKey(key) || isRecordKey(key)) {
    const message = "Invalid key: those that start with U+FFFF and `internal/` are reserved";
    throw new DndError("invalid-key", message);
  }
}

/** Checks that a time to live yields a valid expiry time. */
export function checkTtl(ttlMs: number): void {
  if (!Number.isFinite(ttlMs) || ttlMs <= 0 || ttlMs > MAX_TTL_MS) {
    throw new DndError(
      "invalid-value",
      `Invalid TTL of ${inspect(ttlMs)} ms: expected a positive number up to ${MAX_TTL_MS} (317 years)`,
    );
  }
}

/** Checks the key, the value and the content type. */
export function checkContent(
  { key, value, contentType = "" }: Omit<Entry, "version">,
  maxValueBytes: number = MAX_VALUE_BYTES,
): void {
  checkKey(key);

  if (value !== undefined && !isUint8Array(value)) {
    throw invalidValueError(key, "the value must be a Uint8Array");
  }
  if (value !== undefined && value.length > maxValueBytes) {
    throw invalidValueError(key, `the value has ${value.length} bytes, but the limit is 16 MiB`);
  }
  if (typeof contentType !== "string" || !contentType.isWellFormed()) {
    throw invalidValueError(key, "the content type must be well-formed text");
  }
  if (Buffer.byteLength(contentType) > MAX_CONTENT_TYPE_BYTES) {
    throw invalidValueError(key, `the content type exceeds ${MAX_CONTENT_TYPE_BYTES} bytes`);
  }
}

/** Checks an untrusted entry: its content, its version and its times. */
export function checkEntry(entry: Entry): void {
  if (typeof entry !== "object" || entry === null) {
    throw new DndError("invalid-entry", `Cannot merge ${String(entry)}: expected an entry`);
  }

  const { key, version, value, contentType, expiresAt, receivedAt } = entry;
  if (typeof key === "string" && isInternalKey(key)) {
    const owner = ownerOf(key);
    const name = isRecordKey(owner) ? "a transaction" : owner;
    checkContent({ key: name, value, contentType }, MAX_INTERNAL_VALUE_BYTES);
    if (!key.isWellFormed()) {
      const message = `Invalid key ${JSON.stringify(key)}: expected well-formed text`;
      throw new DndError("invalid-key", message);
    }
  } else if (typeof key !== "string" || !isRecordKey(key) || value !== undefined) {
    // The record of a transaction may have only a tombstone.
    checkContent(entry);
  }

  if (typeof version !== "string" || !isVersion(version)) {
    throw new DndError(
      "invalid-entry",
      `Cannot store ${JSON.stringify(key)}: version "${version}" is malformed or too far in the future`,
    );
  }
  for (const time of [expiresAt, receivedAt]) {
    if (time !== undefined && !isValidTime(time)) {
      throw new DndError(
        "invalid-entry",
        `Cannot store ${JSON.stringify(key)}: the time ${time} is not an integer in 0..${MAX_EXPIRES_AT}`,
      );
    }
  }
}

/** Encodes a user's value with the shared codec, and reports a rejection as `invalid-value`. */
export function encodeContent(value: unknown, contentType?: string): StoredValue {
  try {
    return encodeValue(value, contentType);
  } catch (cause) {
    if (cause instanceof DndError) {
      throw new DndError("invalid-value", cause.message, { cause });
    }
    throw cause;
  }
}

function isValidTime(time: number): boolean {
  return Number.isInteger(time) && time >= 0 && time <= MAX_EXPIRES_AT;
}

function invalidValueError(key: string, reason: string): DndError {
  return new DndError("invalid-value", `Cannot store ${JSON.stringify(key)}: ${reason}`);
}
