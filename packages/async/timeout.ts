import { DndError } from "@dnd/api";
import { createSharedController, offAbort, onAbort } from "./abort.ts";

/** The longest delay that a Node.js timer supports, about 24.8 days. */
export const MAX_TIMEOUT_MS: number = 2 ** 31 - 1;

/** The operation may still be running, so the outcome is `unknown`. */
function timeoutError(timeoutMs: number): DndError {
  return new DndError("timeout", `Timed out after ${timeoutMs} ms`);
}

/** Options of {@linkcode withTimeout}. */
export interface TimeoutOptions {
  /** The time limit in milliseconds. Default: none, so only `signal` ends the wait. */
  timeoutMs?: number | undefined;
  /** Ends the wait at once. */
  signal?: AbortSignal | undefined;
  /**
   * How long the operation may take to settle after its signal has aborted at the timeout. This
   * lets it report a more precise error than "timed out". Default: 0.
   */
  graceMs?: number | undefined;
}

/**
 * Waits for an operation, but no longer than a timeout.
 *
 * @param operation a promise, or a function that receives a signal which aborts when the wait ends
 * @throws {DndError} `timeout` at the timeout; the reason of `options.signal` if that aborts first
 * @example
 * ```ts
 * import { setTimeout } from "node:timers/promises";
 * import { withTimeout } from "@dnd/async";
 *
 * const slow = (signal: AbortSignal) => setTimeout(60_000, "done", { signal });
 * await withTimeout(slow, { timeoutMs: 10 }).catch(console.log); // TimeoutError
 * ```
 */
export async function withTimeout<T>(
  operation: Promise<T> | ((signal: AbortSignal) => Promise<T>),
  { timeoutMs, signal, graceMs = 0 }: TimeoutOptions,
): Promise<T> {
  let controller: AbortController | undefined;
  let result: Promise<T>;
  if (typeof operation === "function") {
    signal?.throwIfAborted();
    controller = createSharedController();
    result = operation(controller.signal);
  } else {
    result = operation;
  }

  let timer: NodeJS.Timeout | undefined;
  let abandon = (): void => {};
  try {
    return await new Promise<T>((resolve, reject) => {
      result.then(resolve, reject);

      abandon = () => {
        reject(signal?.reason as Error);
        controller?.abort(signal?.reason);
      };
      const onTimeout = (error: DndError) => {
        if (graceMs > 0) {
          timer = setTimeout(() => reject(error), graceMs);
        } else {
          reject(error);
        }
        controller?.abort(error);
      };

      if (signal?.aborted === true) {
        abandon();
        return;
      }
      onAbort(signal, abandon);
      if (timeoutMs !== undefined) {
        const delayMs = Math.min(timeoutMs, MAX_TIMEOUT_MS);
        timer = setTimeout(() => onTimeout(timeoutError(timeoutMs)), delayMs);
      }
    });
  } finally {
    clearTimeout(timer);
    offAbort(signal, abandon);
  }
}

/** Operations that start within this time share a deadline, so each may get this much extra. */
const COHORT_WINDOW_MS = 50;

/** The operations that time out together. */
interface Cohort {
  closesAt: number;
  signal: AbortSignal;
  /** Rejects each operation that has not settled yet. */
  pending: Set<(error: unknown) => void>;
  timer: NodeJS.Timeout;
}

/**
 * Like `withTimeout` with a fixed timeout, for operations that are too frequent to afford a timer
 * and an `AbortSignal` each. The signal may therefore abort after its operation has finished.
 */
export class SharedDeadlines {
  readonly #timeoutMs: number;
  readonly #graceMs: number;
  #current: Cohort | undefined;

  /** The options have the same meaning as those of `withTimeout`. */
  constructor({ timeoutMs, graceMs }: { timeoutMs: number; graceMs: number }) {
    this.#timeoutMs = timeoutMs;
    this.#graceMs = graceMs;
  }

  /** @throws {DndError} `timeout` if the operation has not settled by the end of the grace period */
  async run<T>(operation: (signal: AbortSignal) => Promise<T>): Promise<T> {
    if (this.#current === undefined || performance.now() >= this.#current.closesAt) {
      this.#current = this.#createCohort();
    }

    const cohort = this.#current;
    let fail: (error: unknown) => void = () => {};
    try {
      return await new Promise<T>((resolve, reject) => {
        fail = reject;
        cohort.pending.add(fail);
        cohort.timer.ref();
        operation(cohort.signal).then(resolve, reject);
      });
    } finally {
      cohort.pending.delete(fail);
      if (cohort.pending.size === 0) {
        cohort.timer.unref();
      }
    }
  }

  #createCohort(): Cohort {
    const controller = createSharedController();

    const onTimeout = () => {
      const error = timeoutError(this.#timeoutMs);
      if (cohort.pending.size > 0) {
        const failAll = () => cohort.pending.forEach((fail) => fail(error));
        cohort.timer = setTimeout(failAll, this.#graceMs);
      }
      controller.abort(error);
    };

    const cohort: Cohort = {
      closesAt: performance.now() + COHORT_WINDOW_MS,
      signal: controller.signal,
      pending: new Set(),
      timer: setTimeout(onTimeout, this.#timeoutMs + COHORT_WINDOW_MS),
    };
    return cohort;
  }
}
