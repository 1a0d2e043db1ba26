import { DndError, type WriteOutcome } from "./errors.ts";

/**
 * Tracks a call that consists of many writes, such as an import. The error of one step describes
 * only that step: the whole call is `not-applied` only if none of its writes can have been stored.
 */
export class BulkWrite {
  #mayHaveWritten = false;

  /**
   * Records the results of one step. Each counts as stored unless its outcome is `not-applied`.
   *
   * @param stored the number of successful writes that are not among the results
   */
  record(
    results: readonly ({ outcome?: WriteOutcome | undefined } | undefined)[],
    stored = 0,
  ): void {
    if (stored > 0 || results.some((result) => result?.outcome !== "not-applied")) {
      this.#mayHaveWritten = true;
    }
  }

  /** Converts the error of one step into the error of the whole call. */
  wrapError(error: unknown): unknown {
    if (!this.#mayHaveWritten || !(error instanceof DndError)) {
      return error;
    }

    // Earlier steps have written, so the call is no longer `not-applied`. Nor is it `partial`,
    // which would promise that the remaining writes complete without a retry.
    const { code, message, status, requestId, retryAfterMs } = error;
    return new DndError(code, message, {
      status,
      requestId,
      retryAfterMs,
      outcome: "unknown",
      cause: error,
    });
  }
}
