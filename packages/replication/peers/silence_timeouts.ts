// The timeout of an RPC measures silence, not duration. No duration suits both a vote on a local
// network and a large value on a narrow link, and a transfer that is cut off only starts over.
//
// RPCs are too frequent to afford a timer and a signal each, but cannot share a deadline that one
// of them may extend. Instead, an RPC that ends in time leaves both to the next one.
import { Deadline, offAbort, onAbort } from "@dnd/async";

/**
 * On a congested link, TCP can back off for longer than a timeout. A long transfer has much to
 * lose, so it may be silent for this share of the time that it has been moving, up to a limit.
 */
const EARNED_SILENCE = { share: 0.25, maxMs: 20_000 };

/** The signal may abort after the operation has ended. `onProgress` restarts the timeout. */
type Operation<T> = (signal: AbortSignal, onProgress: () => void) => Promise<T>;

interface Timeout {
  deadline: Deadline;
  timeoutMs: number;
  /** Reuse ends with the first timer, so that listeners cannot pile up on the signal. */
  reusableUntil: number;
}

/** Runs operations for as long as they report progress. */
export class SilenceTimeouts {
  readonly #spares: Timeout[] = [];

  /** @throws {DndError} `timeout` after `timeoutMs` without progress; or the signal's reason */
  async run<T>(operation: Operation<T>, timeoutMs: number, signal?: AbortSignal): Promise<T> {
    signal?.throwIfAborted();
    const startedAt = performance.now();
    const timeout = this.#take(timeoutMs, startedAt);
    const { deadline } = timeout;
    const onProgress = () => {
      const now = performance.now();
      const earnedMs = Math.min(EARNED_SILENCE.share * (now - startedAt), EARNED_SILENCE.maxMs);
      deadline.recordProgress(now + Math.max(0, Math.floor(earnedMs) - timeoutMs));
    };
    const cancel = () => deadline.abort(signal?.reason);
    onAbort(signal, cancel);

    deadline.recordProgress(startedAt);
    try {
      return await deadline.wait(operation(deadline.signal, onProgress));
    } finally {
      offAbort(signal, cancel);
      this.#spares.push(timeout);
    }
  }

  #take(timeoutMs: number, now: number): Timeout {
    const spare = this.#spares.pop();
    const isReusable = spare?.timeoutMs === timeoutMs && now < spare.reusableUntil;
    if (isReusable && !spare.deadline.signal.aborted) {
      return spare;
    }
    spare?.deadline.release();

    const deadline = new Deadline({ timeoutMs });
    // This keeps the signal's listener in place, which each RPC would otherwise add anew.
    onAbort(deadline.signal, () => {});
    return { deadline, timeoutMs, reusableUntil: now + timeoutMs };
  }
}
