// The size of a value is unknown until it has been read, so every read in progress needs room for
// the largest possible value. Reserving that for a wide window would let only a few batches run at
// once. A batch is therefore admitted with a narrow window, which widens as its reads complete, as
// in TCP slow start. The additional reads borrow from a separate budget, which nothing waits for.
import { setImmediate } from "node:timers/promises";
import pLimit from "p-limit";
import { BUDGET_LIMITS, type BudgetLimits, type Lease } from "./byte_budget.ts";

const INITIAL_READS = 2;

/** Local reads need no I/O, so a batch yields to the event loop after reading this much. */
const BYTES_PER_TICK = 256 * 1024;

/** The budget from which the windows of all batches widen. */
export const READ_AHEAD_BUDGET_LIMITS: BudgetLimits = {
  ...BUDGET_LIMITS,
  totalBytes: 64 * 1024 * 1024,
  headroomBytes: 0,
};

export interface ReadWindowLimits {
  maxReads: number;
  maxValueBytes: number;
}

/** The memory to reserve for a window before it opens. */
export function initialWindowBytes({ maxReads, maxValueBytes }: ReadWindowLimits): number {
  // Like a request for a single key, a batch may read one value without reserving memory first.
  return Math.max(0, Math.min(INITIAL_READS, maxReads) - 1) * maxValueBytes;
}

/** Limits how many values one batch reads at a time. */
export class ReadWindow {
  readonly #lease: Lease;
  readonly #limits: ReadWindowLimits;
  readonly #limit = pLimit(1);
  #bytesSincePause = 0;
  #pause: Promise<void> | undefined;

  /** @param lease an empty lease of the read-ahead budget */
  constructor(lease: Lease, limits: ReadWindowLimits) {
    this.#lease = lease;
    this.#limits = limits;
    this.#limit.concurrency = Math.max(1, Math.min(INITIAL_READS, limits.maxReads));
  }

  /** Calls `read` as soon as the window has room for it. */
  run<T>(read: () => Promise<T>): Promise<T> {
    return this.#limit(async () => {
      while (this.#pause !== undefined) {
        await this.#pause;
      }
      const result = await read();
      this.#widen();
      return result;
    });
  }

  /** Reports the size of a value that has been read. Large values keep the window narrow. */
  recordValue(bytes: number): void {
    this.#bytesSincePause += bytes;
    if (this.#bytesSincePause >= BYTES_PER_TICK) {
      this.#pause ??= setImmediate().then(() => {
        this.#bytesSincePause = 0;
        this.#pause = undefined;
      });
    }
  }

  /** Returns the borrowed memory. */
  close(): void {
    this.#lease.release();
  }

  #widen(): void {
    const { maxReads, maxValueBytes } = this.#limits;
    const isUseful = this.#limit.pendingCount > 1 && this.#limit.concurrency < maxReads;
    const isPaused = this.#pause !== undefined;
    if (isUseful && !isPaused && this.#lease.tryResize(this.#lease.bytes + maxValueBytes)) {
      this.#limit.concurrency++;
    }
  }
}
