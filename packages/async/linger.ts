// The more queues a process has, the fewer items one turn of the event loop adds to each, and a
// batch costs much more than an item. A small batch therefore waits for further turns while it
// keeps growing. The turns of an idle process take no time, so only a busy one waits. A timer
// would also fill the batches, but would leave the CPU unused.
import { performance, setImmediate } from "./timers.ts";

/** The wait ends at this many items, this age, or after this many turns without a new item. */
const LIMITS = { items: 16, ms: 100, quietTurns: 2 };

/** Decides when the batches of some queues start. Those that are due start in the same turn. */
export class Linger {
  #starts: (() => void)[] = [];
  /** The items of the batches that are waiting, and their number in the previous turn. */
  #itemCount = 0;
  #previousCount = 0;
  #quietTurns = 0;
  #endsAt = 0;
  #wasShared = false;

  /** Calls `start` in this turn of the event loop, or in one of the next. */
  schedule(start: () => void, itemCount: number): void {
    this.#itemCount += itemCount;
    if (this.#starts.push(start) === 1) {
      this.#endsAt = performance.now() + LIMITS.ms;
      setImmediate(this.#endTurn);
    }
  }

  /** Records that a waiting batch has grown. */
  countItem(): void {
    this.#itemCount++;
  }

  readonly #endTurn = (): void => {
    const count = this.#itemCount;
    this.#quietTurns = count > this.#previousCount ? 0 : this.#quietTurns + 1;
    this.#previousCount = count;

    const hasConcurrentCallers = count > 1 || this.#wasShared;
    const mayGrow = count < LIMITS.items && this.#quietTurns < LIMITS.quietTurns;
    if (hasConcurrentCallers && mayGrow && performance.now() < this.#endsAt) {
      setImmediate(this.#endTurn);
      return;
    }

    const starts = this.#starts;
    this.#starts = [];
    this.#wasShared = count > 1;
    this.#itemCount = this.#previousCount = 0;
    for (const start of starts) {
      start();
    }
  };
}
