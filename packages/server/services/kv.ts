// Operations on a single key, shared by the HTTP API and the embedded API.
import { DndError, type EncodedValue } from "@dnd/api";
import type { Entry } from "@dnd/protocol";
import type { ReadOptions, WriteOptions, WriteResult } from "@dnd/replication";
import { checkKey } from "@dnd/store/replica";
import type { Core } from "../node/core.ts";

/** Reads the entry of a key. Resolves to undefined if the key is absent, deleted or expired. */
export async function getEntry(
  { replicator }: Core,
  key: string,
  options: ReadOptions = {},
): Promise<Entry | undefined> {
  checkKey(key);
  return replicator.read(key, options);
}

/**
 * Stores an encoded value.
 *
 * @throws {DndError} `value-too-large` if the value exceeds the `maxValueBytes` setting
 */
export async function putValue(
  { replicator, settings }: Core,
  { key, bytes, contentType }: EncodedValue & { key: string },
  options: WriteOptions = {},
): Promise<WriteResult> {
  checkValueSize(bytes, settings);
  return replicator.write({ key, value: bytes, contentType }, options);
}

/**
 * Call this before validating an untrusted value, because validating JSON means parsing it.
 *
 * @throws {DndError} `value-too-large` if the value exceeds the `maxValueBytes` setting
 */
export function checkValueSize(bytes: Uint8Array, { maxValueBytes }: Core["settings"]): void {
  if (bytes.length > maxValueBytes) {
    throw new DndError(
      "value-too-large",
      `Cannot store a value of ${bytes.length} bytes: the limit is ${maxValueBytes} bytes`,
    );
  }
}

/** Deletes a key by writing a tombstone, which is an entry without a value. */
export function deleteKey(
  { replicator }: Core,
  key: string,
  options: WriteOptions = {},
): Promise<WriteResult> {
  return replicator.write({ key }, options);
}

/**
 * Replaces the TTL of a key, or removes it if `ttlMs` is omitted. The value is unchanged.
 *
 * @returns undefined if the key is absent
 */
export async function touchKey(
  { replicator }: Core,
  key: string,
  options: WriteOptions = {},
): Promise<WriteResult | undefined> {
  try {
    return await replicator.touch(key, options);
  } catch (error) {
    if (error instanceof DndError && error.code === "not-found") {
      return undefined;
    }
    throw error;
  }
}
