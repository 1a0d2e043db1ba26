import { assertInvariant } from "@dnd/store/replica";

/** Counts the embedded calls and HTTP requests in progress, and refuses new ones once closed. */
export class ActiveCalls {
  readonly #controller = new AbortController();
  /** Aborts on `close()`, to end the calls that could wait indefinitely. */
  readonly closing = this.#controller.signal;
  #callCount = 0;
  readonly #drain = Promise.withResolvers<void>();
  /** Resolves once `close()` was called and the last call has ended. */
  readonly drained = this.#drain.promise;

  /** Starts a call at once, or rejects with the reason that `close()` was given. */
  async run<T>(call: () => Promise<T>): Promise<T> {
    this.closing.throwIfAborted();
    this.#callCount++;
    try {
      return await call();
    } finally {
      this.#endCall();
    }
  }

  /** Lets a call in progress wait for the shutdown, which would otherwise wait for that call. */
  async exempt<T>(wait: Promise<T>): Promise<T> {
    assertInvariant(this.#callCount > 0, "only a call in progress is exempted");
    this.#endCall();
    try {
      return await wait;
    } finally {
      this.#callCount++;
    }
  }

  /** Refuses all further calls with this error. */
  close(reason: Error): void {
    this.#controller.abort(reason);
    if (this.#callCount === 0) {
      this.#drain.resolve();
    }
  }

  #endCall(): void {
    if (--this.#callCount === 0 && this.closing.aborted) {
      this.#drain.resolve();
    }
  }
}
