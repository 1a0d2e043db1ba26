import { performance } from "./timers.ts";

const INITIAL_WINDOW_MS = 100;
const MAX_WINDOW_MS = 3000;

/**
 * A retry starts only if this share of the timeout is left. A later one would probably time out,
 * which would replace a definite error with an unknown outcome.
 */
const RESERVED_SHARE = 0.1;

/**
 * Schedules the retries of one call, with exponential backoff and jitter. A delay is the wait that
 * the node has asked for, plus a random part of a window that doubles with every retry.
 *
 * @example
 * ```ts
 * import { Backoff } from "@dnd/async";
 *
 * const backoff = new Backoff(10_000);
 * console.log(backoff.nextDelayMs(1000)); // Between 1,000 and 1,500
 * ```
 */
export class Backoff {
  readonly #retryCutoffAt: number;
  #retries = 0;

  /** @param timeoutMs the time from now within which the call must finish */
  constructor(timeoutMs: number) {
    this.#retryCutoffAt = performance.now() + timeoutMs * (1 - RESERVED_SHARE);
  }

  /** Returns the delay before the next retry, or undefined if there is no time for one. */
  nextDelayMs(retryAfterMs = 0): number | undefined {
    const slackMs = this.#retryCutoffAt - performance.now() - retryAfterMs;
    if (slackMs <= 0) {
      return undefined;
    }

    const firstWindowMs = Math.max(INITIAL_WINDOW_MS, retryAfterMs / 2);
    const windowMs = Math.min(firstWindowMs * 2 ** this.#retries++, MAX_WINDOW_MS);
    // If the node has not asked for a wait, use at least half of the window. A fully random delay
    // could be close to zero however many retries have failed.
    const share = retryAfterMs > 0 ? Math.random() : (1 + Math.random()) / 2;
    return retryAfterMs + Math.min(share * windowMs, slackMs);
  }
}
