/** How many more values the batches of a node may load at once, beyond one each. */
export interface ReadAhead {
  spareReads: number;
}

/**
 * Limits how many values one batch loads at a time. Like any request, it may always load one. For
 * each further one it borrows from what all batches share, for the duration of that read. It never
 * waits for another batch, so one that a replica holds up can only make the others narrower.
 */
export class ReadLimiter {
  readonly #readAhead: ReadAhead;
  readonly #maxReads: () => number;
  readonly #waiting: (() => void)[] = [];
  #runningCount = 0;
  #isLifted = false;

  /** @param maxReads returns the current limit of the batch itself */
  constructor(readAhead: ReadAhead, maxReads: () => number) {
    this.#readAhead = readAhead;
    this.#maxReads = maxReads;
  }

  /** Calls `read` once it may load a value. Reads start in the order of these calls. */
  async run<T>(read: () => Promise<T>): Promise<T> {
    if (this.#waiting.length > 0 || !this.#tryAcquire()) {
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
    }

    try {
      return await read();
    } finally {
      if (--this.#runningCount > 0) {
        this.#readAhead.spareReads++;
      }
      this.#startWaiting();
    }
  }

  /** Starts every waiting or later read at once. They must end without loading a value. */
  lift(): void {
    this.#isLifted = true;
    this.#startWaiting();
  }

  #startWaiting(): void {
    while (this.#waiting.length > 0 && this.#tryAcquire()) {
      this.#waiting.shift()?.();
    }
  }

  #tryAcquire(): boolean {
    if (this.#runningCount > 0) {
      const hasRoom = this.#readAhead.spareReads > 0 && this.#runningCount < this.#maxReads();
      if (!hasRoom && !this.#isLifted) {
        return false;
      }
      this.#readAhead.spareReads--;
    }
    this.#runningCount++;
    return true;
  }
}
