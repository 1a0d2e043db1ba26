// Every wait for a disk, a peer or a node ends at a deadline. A deadline both aborts the operation,
// through its signal, and ends the wait. The signal alone is not enough: a stalled disk ignores it,
// and `fetch` in Node.js can lose track of it after a garbage collection (nodejs/undici#3644).
import { DndError } from "@dnd/api";
import { createSharedController, offAbort, onAbort } from "./abort.ts";
import { InFlightMap } from "./in_flight.ts";
import { clearTimeout, performance, setTimeout } from "./timers.ts";

/** The longest delay that a timer supports, about 24.8 days. */
export const MAX_TIMEOUT_MS: number = 2 ** 31 - 1;

/** Timeouts that end within one such window share a deadline, and may be this much late. */
const SHARING_WINDOW_MS = 50;

/** Shorter timeouts do not share a deadline, because the delay would be noticeable. */
const MIN_SHARED_TIMEOUT_MS = 2_000;

/** Options of {@linkcode Deadline} and {@linkcode withTimeout}. */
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

/** A time limit for any number of waits. For a single one, use {@linkcode withTimeout}. */
export class Deadline {
  readonly #graceMs: number;
  readonly #parentSignals: AbortSignal[] = [];
  /** Rejects each wait that has not settled yet. */
  readonly #waits = new InFlightMap<(reason: unknown) => void, undefined>();
  /** Created on demand, because a signal costs more than the rest of a deadline. */
  #controller: AbortController | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #hasExpired = false;
  /** Why all waits fail. Set by an abort, or once the timeout and its grace period have passed. */
  #end: { reason: unknown } | undefined;

  constructor({ timeoutMs, signal, graceMs = 0 }: TimeoutOptions) {
    this.#graceMs = graceMs;
    this.restart(timeoutMs);
    this.abortWith(signal);
  }

  /** Aborts at the timeout, or when the deadline is aborted. */
  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      this.#controller = createSharedController();
      if (this.#end !== undefined) {
        this.#controller.abort(this.#end.reason);
      }
    }
    return this.#controller.signal;
  }

  /** Whether the timeout has passed. An abort does not count. */
  get hasExpired(): boolean {
    return this.#hasExpired;
  }

  /**
   * Settles like `promise`, unless the deadline ends first. Once all waits have settled, the timer
   * no longer keeps the process alive.
   *
   * @throws {DndError} `timeout`, with the outcome `unknown`; or the reason of an abort
   */
  wait<T>(promise: Promise<T>): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      const fail: (reason: unknown) => void = reject;
      promise.then(
        (result) => {
          this.#endWait(fail);
          resolve(result);
        },
        (error: unknown) => {
          this.#endWait(fail);
          fail(error);
        },
      );

      this.#waits.set(fail, undefined);
      // Keep the process alive during the wait. A browser's timer is a number, and has no `ref`.
      this.#timer?.ref?.();
      if (this.#end !== undefined) {
        fail(this.#end.reason);
      }
    });
  }

  /** Replaces the time limit with one that starts now. Without `timeoutMs`, there is none. */
  restart(timeoutMs: number | undefined): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    if (timeoutMs !== undefined) {
      this.#timer = setTimeout(() => this.#expire(timeoutMs), Math.min(timeoutMs, MAX_TIMEOUT_MS));
    }
  }

  /** Makes the deadline abort when a signal does, with the same reason. */
  abortWith(signal: AbortSignal | undefined): void {
    if (signal?.aborted === true) {
      this.abort(signal.reason);
    } else if (signal !== undefined) {
      this.#parentSignals.push(signal);
      onAbort(signal, this.#onParentAbort);
    }
  }

  /** Ends all waits and aborts the signal, without a grace period. */
  abort(reason?: unknown): void {
    this.release();
    this.#end ??= { reason };
    for (const [fail] of this.#waits) {
      fail(reason);
    }
    this.#controller?.abort(reason);
  }

  /** Frees the timer and the listeners of finished work, without aborting the signal. */
  release(): void {
    this.restart(undefined);
    for (const signal of this.#parentSignals) {
      offAbort(signal, this.#onParentAbort);
    }
  }

  #endWait(fail: (reason: unknown) => void): void {
    this.#waits.delete(fail);
    if (this.#waits.size === 0) {
      this.#timer?.unref?.();
    }
  }

  readonly #onParentAbort = (): void => {
    this.abort(this.#parentSignals.find(({ aborted }) => aborted)?.reason);
  };

  #expire(timeoutMs: number): void {
    this.#hasExpired = true;
    const error = timeoutError(timeoutMs);

    if (this.#graceMs > 0 && this.#waits.size > 0) {
      this.#timer = setTimeout(() => this.abort(error), this.#graceMs);
      this.#controller?.abort(error);
    } else {
      this.abort(error);
    }
  }
}

let lastTimeoutError: DndError | undefined;

/**
 * The deadlines of a burst expire together, and a stack trace for each would block the event loop
 * for seconds. They can share an error, because its stack shows only the timer.
 */
function timeoutError(timeoutMs: number): DndError {
  // Leave out the time by which sharing has extended a deadline, or no two errors would be equal.
  const stepMs = timeoutMs < MIN_SHARED_TIMEOUT_MS ? 1 : 2 * SHARING_WINDOW_MS;
  const message = `Timed out after ${Math.floor(Math.round(timeoutMs) / stepMs) * stepMs} ms`;
  if (lastTimeoutError?.message !== message) {
    lastTimeoutError = new DndError("timeout", message);
  }
  return lastTimeoutError;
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
 * await withTimeout(slow, { timeoutMs: 10 }).catch((error) => console.log(error.code)); // timeout
 * ```
 */
export async function withTimeout<T>(
  operation: Promise<T> | ((signal: AbortSignal) => Promise<T>),
  options: TimeoutOptions,
): Promise<T> {
  const deadline = new Deadline(options);
  try {
    if (typeof operation !== "function") {
      return await deadline.wait(operation);
    }
    options.signal?.throwIfAborted();
    return await deadline.wait(operation(deadline.signal));
  } finally {
    deadline.release();
  }
}

/**
 * Deadlines for requests that are too frequent to afford a timer and a signal each. Those that end
 * at about the same time share one, whose signal may therefore abort after their work has finished.
 */
export class SharedDeadlines {
  readonly #maxTimeoutMs: number;
  readonly #graceMs: number;
  /** Keyed by end time. */
  readonly #deadlines = new Map<number, Deadline>();

  /** @param options.maxTimeoutMs longer timeouts are not shared, which bounds the deadlines */
  constructor({ maxTimeoutMs, graceMs }: { maxTimeoutMs: number; graceMs: number }) {
    this.#maxTimeoutMs = maxTimeoutMs;
    this.#graceMs = graceMs;
  }

  /** Returns a deadline that nobody may release or abort, unless the timeout cannot be shared. */
  after(timeoutMs: number): Deadline | undefined {
    if (timeoutMs < MIN_SHARED_TIMEOUT_MS || timeoutMs > this.#maxTimeoutMs) {
      return undefined;
    }

    const now = performance.now();
    const endsAt = Math.ceil((now + timeoutMs) / SHARING_WINDOW_MS) * SHARING_WINDOW_MS;
    let deadline = this.#deadlines.get(endsAt);
    if (deadline === undefined) {
      deadline = new Deadline({ timeoutMs: Math.ceil(endsAt - now), graceMs: this.#graceMs });
      this.#deadlines.set(endsAt, deadline);
      onAbort(deadline.signal, () => this.#deadlines.delete(endsAt));
    }
    return deadline;
  }
}
