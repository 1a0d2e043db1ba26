import { performance } from "./timers.ts";

/** The time constant of the average. */
const WINDOW_MS = 5_000;

/** An exponentially weighted moving average of an event rate, like a Unix load average. */
export class EwmaRate {
  #perSecond = 0;
  #updatedAt = performance.now();

  /** The rate of the last few seconds. */
  get perSecond(): number {
    const now = performance.now();
    this.#perSecond *= Math.exp((this.#updatedAt - now) / WINDOW_MS);
    this.#updatedAt = now;
    return this.#perSecond;
  }

  /** Counts events that have just happened. */
  record(count = 1): void {
    this.#perSecond = this.perSecond + (count * 1000) / WINDOW_MS;
  }
}
