import { performance, setImmediate } from "@dnd/async";

/**
 * Times how long a connection has been behind its client. Input that waits in the kernel cannot be
 * seen, and the parser often runs dry although more is waiting there. A connection has therefore
 * caught up only once the event loop has polled its socket in vain.
 */
export class BacklogTimer {
  #behindSince: number | undefined;
  /** Identifies the current stretch of reading. Undefined during a pause. */
  #resumption: object | undefined;

  /** How long the connection has been behind without interruption, or 0. */
  get durationMs(): number {
    return this.#behindSince === undefined ? 0 : performance.now() - this.#behindSince;
  }

  /** Call this when the connection stops reading although its client may have sent more. */
  recordPause(): void {
    this.#behindSince ??= performance.now();
    this.#resumption = undefined;
  }

  /** Call this when the connection reads again. */
  recordResume(): void {
    if (this.#behindSince === undefined || this.#resumption !== undefined) {
      return;
    }

    const resumption = {};
    this.#resumption = resumption;
    const resetUnlessPaused = () => {
      if (this.#resumption === resumption) {
        this.reset();
      }
    };
    // The event loop is sure to poll the socket only between two turns.
    setImmediate(() => setImmediate(resetUnlessPaused));
  }

  /** Call this if the wait is the client's own fault. */
  reset(): void {
    this.#behindSince = undefined;
  }
}
