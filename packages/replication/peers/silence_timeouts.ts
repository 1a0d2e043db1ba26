// The timeout of an RPC measures silence, not duration. No duration suits both a vote on a local
// network and a large value on a narrow link, and a transfer that is cut off only starts over.
//
// RPCs are too frequent to afford a timer and a signal each, but cannot share a deadline that one
// of them may extend. Instead, an RPC that ends in time leaves both to the next one.
import { DndError } from "@dnd/api";
import { Deadline, offAbort, onAbort } from "@dnd/async";

/**
 * On a congested link, TCP can back off for longer than a timeout. A long transfer has much to
 * lose, so it may be silent for this share of the time that it has been moving, up to a limit.
 */
const EARNED_SILENCE = { share: 0.25, maxMs: 20_000 };

/** The signal may abort after the operation has ended. `onProgress` restarts the timeout. */
type Operation<T> = (signal: AbortSignal, onProgress: () => void) => Promise<T>;

/** Runs operations for as long as they report progress. */
export class SilenceTimeouts {
  readonly #spares: Watchdog[] = [];

  /** @throws {DndError} `timeout` after `timeoutMs` without progress; or the signal's reason */
  async run<T>(operation: Operation<T>, timeoutMs: number, signal?: AbortSignal): Promise<T> {
    signal?.throwIfAborted();
    const watchdog = this.#spares.pop() ?? new Watchdog();
    const { deadline } = watchdog;
    const cancel = () => deadline.abort(signal?.reason);
    onAbort(signal, cancel);

    watchdog.start(timeoutMs);
    try {
      return await deadline.wait(operation(deadline.signal, watchdog.onProgress));
    } finally {
      watchdog.stop();
      offAbort(signal, cancel);
      if (watchdog.isReusable) {
        this.#spares.push(watchdog);
      }
    }
  }
}

/** Aborts its deadline after a silence. Its timer is left running, and checks when it fires. */
class Watchdog {
  readonly deadline = new Deadline({});
  #timeoutMs = 0;
  #startedAt = 0;
  #progressAt = 0;
  #isWatching = false;
  #hasFired = false;
  #timer: NodeJS.Timeout | undefined;

  constructor() {
    // This also keeps the signal's listener in place, which each RPC would otherwise add anew.
    onAbort(this.deadline.signal, () => clearTimeout(this.#timer));
  }

  readonly onProgress = (): void => {
    this.#progressAt = performance.now();
  };

  /** Reuse ends with the first timer, so that listeners cannot pile up on the signal. */
  get isReusable(): boolean {
    return !this.#hasFired && !this.deadline.signal.aborted;
  }

  start(timeoutMs: number): void {
    if (this.#timer === undefined || timeoutMs < this.#timeoutMs) {
      clearTimeout(this.#timer);
      this.#timer = setTimeout(this.#check, timeoutMs);
    }
    this.#timer.ref();
    this.#timeoutMs = timeoutMs;
    this.#isWatching = true;
    this.onProgress();
    this.#startedAt = this.#progressAt;
  }

  stop(): void {
    this.#isWatching = false;
    this.#timer?.unref();
  }

  readonly #check = (): void => {
    this.#timer = undefined;
    this.#hasFired = true;
    if (!this.#isWatching) {
      return;
    }

    const earnedMs = Math.floor(EARNED_SILENCE.share * (this.#progressAt - this.#startedAt));
    const limitMs = Math.max(this.#timeoutMs, Math.min(earnedMs, EARNED_SILENCE.maxMs));
    const remainingMs = this.#progressAt + limitMs - performance.now();
    if (remainingMs > 0) {
      this.#timer = setTimeout(this.#check, Math.ceil(remainingMs));
    } else {
      this.deadline.abort(new DndError("timeout", `Timed out after ${limitMs} ms of silence`));
    }
  };
}
