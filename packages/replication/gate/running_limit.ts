// How many operations of a bulkhead may run at once.
//
// Once a node's CPU is saturated, further operations only make all the running ones slower. That
// delay is better spent in the queue, where clients take turns and a refusal has no effect. The
// limit therefore seeks the number at which an operation takes the target time on average.
//
// Latency alone would mislead it. Operations that wait for distant replicas or a slow disk take
// long however few there are, and only many at once achieve a good rate. So the limit falls only
// while the event loop is late, and it rises whenever requests wait although the loop is not.
//
// The loop can also be late because of other work. So if operations are slow even at the lowest
// limit, the target rises above that *base latency*. It includes the delay from the other bulkheads
// and nodes, whose limits could thus drive each other up. The base is therefore the best of the
// recent samples, and the target has a maximum if the late loop can explain the base.
import { performance, setTimeout } from "@dnd/async";
import type { FairQueue } from "./fair_queue.ts";

const TARGET_LATENCY_MS = { min: 300, max: 750 };

const TARGET_PER_BASE_LATENCY = 1.5;

/** A sample averages at least this much, because single operations may end without any work. */
const MIN_SAMPLE = { count: 16, durationMs: 1_000 };

/** The base latency is the least sample of the current period and the previous one. */
const BASE_PERIOD_MS = 10_000;

/** Without samples, the base latency fades this slowly. The limit then falls, and measures it. */
const BASE_MEMORY_MS = 60_000;

/** Fewer operations would hardly share their messages and commits. */
const MIN_LIMIT = 16;

const PROBE_INTERVAL_MS = 20;

/** The loop is saturated if its timers are this late on average. */
const MAX_LAG_MS = 4;

/** An operation that takes more than this many times that lag has waited for something else. */
const MAX_LATENCY_PER_LAG = 50;

/** The weight of the latest sample in an average. */
const SMOOTHING = 0.25;

const GROWTH_PER_PROBE = 1.5;

/** Sets the limit of a queue. */
export class RunningLimit {
  readonly #queue: FairQueue;
  #limit: number;
  #base = { previousMs: 0, currentMs: 0, endsAt: 0 };
  #sample = { count: 0, sumMs: 0, startedAt: performance.now() };
  #lagMs = 0;
  #isProbing = false;

  /** @param initialLimit low by default, because code that is not compiled yet is slow */
  constructor(queue: FairQueue, initialLimit: number = 2 * MIN_LIMIT) {
    this.#limit = initialLimit;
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
    if (runningCount <= MIN_LIMIT && this.#queue.runningCount <= 2 * MIN_LIMIT) {
      this.#measureBase(latencyMs);
    }

    const step = Math.max(1 - latencyMs / this.#targetMs, -1);
    if (step >= 0) {
      return this.#raiseTo(this.#limit + step);
    }

    this.#probe();
    if (this.#lagMs > MAX_LAG_MS) {
      // Go by the operations that are running, which may be far fewer than the limit allows.
      this.#set(Math.max(Math.min(this.#limit, this.#queue.runningCount) + step, MIN_LIMIT));
    }
  }

  get #targetMs(): number {
    const ageMs = performance.now() - this.#sample.startedAt;
    const leastMs = Math.min(this.#base.previousMs, this.#base.currentMs);
    const wantedMs = TARGET_PER_BASE_LATENCY * leastMs * Math.exp(-ageMs / BASE_MEMORY_MS);
    const isDueToLoop = leastMs <= MAX_LATENCY_PER_LAG * this.#lagMs;
    const maxMs = isDueToLoop ? TARGET_LATENCY_MS.max : Infinity;
    return Math.min(Math.max(wantedMs, TARGET_LATENCY_MS.min), maxMs);
  }

  #measureBase(latencyMs: number): void {
    const now = performance.now();
    const sample = this.#sample;
    sample.count++;
    sample.sumMs += latencyMs;
    if (sample.count < MIN_SAMPLE.count || now - sample.startedAt < MIN_SAMPLE.durationMs) {
      return;
    }

    const meanMs = sample.sumMs / sample.count;
    this.#sample = { count: 0, sumMs: 0, startedAt: now };
    if (now >= this.#base.endsAt) {
      const previousMs = this.#base.currentMs;
      this.#base = { previousMs, currentMs: meanMs, endsAt: now + BASE_PERIOD_MS };
    }
    this.#base.currentMs = Math.min(this.#base.currentMs, meanMs);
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
