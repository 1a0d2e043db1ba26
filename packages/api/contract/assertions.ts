import assert from "node:assert/strict";
import { DndError, type DndErrorCode } from "../errors.ts";

/** Asserts that a call rejects with a {@linkcode DndError} that has the given code. */
export async function assertRejectsWith(call: Promise<unknown>, code: DndErrorCode): Promise<void> {
  await assert.rejects(call, (error: unknown) => {
    assert.ok(error instanceof DndError, `Expected a DndError, got ${error}`);
    assert.equal(error.code, code, error.message);
    return true;
  });
}
