import { performance } from "./timers.ts";

/** Adds up the time spent on waits that may overlap. Each moment counts once. */
export class Stopwatch {
  #waitCount = 0;
  #runningSince = 0;
  #stoppedMs = 0;

  /** In milliseconds, including the waits that are still in progress. */
  get elapsedMs(): number {
    return this.#stoppedMs + (this.#waitCount > 0 ? performance.now() - this.#runningSince : 0);
  }

  /** Runs until a promise has settled. The caller must still handle its rejection. */
  time(wait: Promise<unknown>): void {
    if (this.#waitCount++ === 0) {
      this.#runningSince = performance.now();
    }
    const end = () => {
      if (--this.#waitCount === 0) {
        this.#stoppedMs += performance.now() - this.#runningSince;
      }
    };
    wait.then(end, end);
  }
}
