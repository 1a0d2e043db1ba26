// Atomic updates of a single key, shared by the HTTP API and the embedded API.
import { checkAmount, DndError } from "@dnd/api";
import type { WriteOptions, WriteResult } from "@dnd/replication";
import type { Core } from "../node/core.ts";

/**
 * Adds `by` (default: 1) to a JSON integer.
 *
 * @throws {DndError} `invalid-argument` if `by` is not a safe integer
 */
export async function incrementKey(
  { replicator }: Core,
  { key, by = 1 }: { key: string; by?: number },
  { ttlMs, w, signal }: WriteOptions = {},
): Promise<WriteResult> {
  checkAmount(by);
  return replicator.increment({ key, by }, { ttlMs, w, signal });
}

/**
 * Applies a merge patch, which must be valid JSON text.
 *
 * @throws {DndError} `value-too-large` if the patch exceeds the `maxValueBytes` setting
 */
export async function patchKey(
  { replicator, settings: { maxValueBytes } }: Core,
  { key, patch }: { key: string; patch: Uint8Array },
  options: WriteOptions = {},
): Promise<WriteResult> {
  if (patch.length > maxValueBytes) {
    throw new DndError(
      "value-too-large",
      `Cannot apply a patch of ${patch.length} bytes: the limit is ${maxValueBytes} bytes`,
    );
  }

  return replicator.patch({ key, patch, maxValueBytes }, options);
}
