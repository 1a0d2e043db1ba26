// How many operations of a bulkhead may run at once.
//
// Once a node's CPU is saturated, further operations only make all the running ones slower. That
// delay is better spent in the queue, where clients take turns and a refusal has no effect. The
// limit therefore seeks the number at which an operation takes the target time on average.
//
// Latency alone would mislead it. Operations that wait for distant replicas or a slow disk take
// long however few there are, and only many at once achieve a good rate. So the limit falls only
// while the event loop is late, and it rises whenever requests wait although the loop is not.
// The loop can also be late because of other work. So if operations are slow even at the lowest
// limit, the target rises above that *base latency*.
import { performance, setTimeout } from "@dnd/async";
import type { FairQueue } from "./fair_queue.ts";

const TARGET_LATENCY_MS = 300;

const TARGET_PER_BASE_LATENCY = 1.5;

/** The base latency is forgotten this slowly. The limit then falls, and measures it again. */
const BASE_MEMORY_MS = 60_000;

/** Fewer operations would hardly share their messages and commits. */
const MIN_LIMIT = 16;

const PROBE_INTERVAL_MS = 20;

/** The loop is saturated if its timers are this late on average. */
const MAX_LAG_MS = 4;

/** The weight of the latest sample in an average. */
const SMOOTHING = 0.25;

const GROWTH_PER_PROBE = 1.5;

/** Sets the limit of a queue. It starts low, because code that is not compiled yet is slow. */
export class RunningLimit {
  readonly #queue: FairQueue;
  #limit = 2 * MIN_LIMIT;
  #base = { latencyMs: 0, measuredAt: 0 };
  #lagMs = 0;
  #isProbing = false;

  constructor(queue: FairQueue) {
    this.#queue = queue;
    queue.setMaxRunning(this.#limit);
  }

  /** Call this when an operation has to wait. */
  recordWait(): void {
    this.#probe();
  }

  /**
   * Call this before the operation releases its share.
   *
   * @param runningCount how many were running when it started
   */
  recordEnd(latencyMs: number, runningCount: number): void {
    const now = performance.now();
    let baseMs = this.#base.latencyMs * Math.exp((this.#base.measuredAt - now) / BASE_MEMORY_MS);
    if (runningCount <= MIN_LIMIT && this.#queue.runningCount <= 2 * MIN_LIMIT) {
      baseMs += SMOOTHING * (latencyMs - baseMs);
      this.#base = { latencyMs: baseMs, measuredAt: now };
    }

    const targetMs = Math.max(TARGET_LATENCY_MS, TARGET_PER_BASE_LATENCY * baseMs);
    const step = Math.max(1 - latencyMs / targetMs, -1);
    if (step >= 0) {
      return this.#raiseTo(this.#limit + step);
    }

    this.#probe();
    if (this.#lagMs > MAX_LAG_MS) {
      // Go by the operations that are running, which may be far fewer than the limit allows.
      this.#set(Math.max(Math.min(this.#limit, this.#queue.runningCount) + step, MIN_LIMIT));
    }
  }

  /** Raises the limit only if it is what requests wait for, or it would grow without bound. */
  #raiseTo(limit: number): void {
    if (this.#queue.waitingCount > 0 && this.#queue.runningCount >= this.#limit) {
      this.#set(limit);
    }
  }

  #set(limit: number): void {
    this.#limit = limit;
    this.#queue.setMaxRunning(limit);
  }

  /** Measures how late a timer is, again and again while requests wait. */
  #probe(): void {
    if (this.#isProbing) {
      return;
    }
    this.#isProbing = true;
    const dueAt = performance.now() + PROBE_INTERVAL_MS;

    setTimeout(() => {
      this.#isProbing = false;
      this.#lagMs += SMOOTHING * (performance.now() - dueAt - this.#lagMs);
      if (this.#lagMs <= MAX_LAG_MS) {
        this.#raiseTo(this.#limit * GROWTH_PER_PROBE);
      }
      if (this.#queue.waitingCount > 0) {
        this.#probe();
      }
    }, PROBE_INTERVAL_MS).unref();
  }
}
