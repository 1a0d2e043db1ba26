// Nearly every wait for a peer ends within milliseconds, so a timer and an abort listener for each
// would be set only to be removed. One timer looks at the waits that are still open instead.
import { clearInterval, InFlightMap, performance, setInterval } from "@dnd/async";

/** How late a wait may notice that a time has come, or that its signal has aborted. */
const SWEEP_INTERVAL_MS = 20;

export interface Swept {
  /** Is called at each sweep, with the time of the monotonic clock. */
  check(now: number): void;
}

export class Sweep {
  readonly #open = new InFlightMap<Swept, undefined>();
  #timer: NodeJS.Timeout | undefined;

  add(wait: Swept): void {
    this.#open.set(wait, undefined);
    this.#timer ??= setInterval(() => this.#checkAll(), SWEEP_INTERVAL_MS);
  }

  delete(wait: Swept): void {
    this.#open.delete(wait);
  }

  #checkAll(): void {
    const now = performance.now();
    for (const [wait] of this.#open) {
      wait.check(now);
    }
    if (this.#open.size === 0) {
      clearInterval(this.#timer);
      this.#timer = undefined;
    }
  }
}
