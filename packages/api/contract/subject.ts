// What the tests of the contract share.
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { DndError, type DndErrorCode } from "../errors.ts";
import type { BatchOperation, KeyValue } from "../key_value.ts";
import type { BatchOptions } from "../options.ts";

export const MINUTE_MS = 60_000;
export const JSON_TEXT = { contentType: "application/json" };

/** Runs a function as another caller would, also from the function of `transact()`. */
export const outsideTransact: <T>(fn: () => T) => T = AsyncLocalStorage.snapshot();

/** The implementation under test. Mocha runs one suite at a time, and each sets it at its start. */
export let dnd: KeyValue;

export function setSubject(subject: KeyValue): void {
  dnd = subject;
}

/** Asserts that a call rejects with a {@linkcode DndError} that has the given code. */
export async function assertRejectsWith(call: Promise<unknown>, code: DndErrorCode): Promise<void> {
  await assert.rejects(call, (error: unknown) => {
    assert.ok(error instanceof DndError, `Expected a DndError, got ${error}`);
    assert.equal(error.code, code, error.message);
    return true;
  });
}

/** Runs an operation as a batch of its own, and throws its error. */
export async function runAlone(operation: BatchOperation, options?: BatchOptions): Promise<void> {
  const [result] = await dnd.batch([operation], options);
  if (result?.error !== undefined) {
    throw new DndError(result.error.code, result.error.detail);
  }
}
