// How many operations of a bulkhead may run at once.
//
// Once a node's CPU is saturated, further operations only make all the running ones slower. That
// delay is better spent in the queue, where clients take turns and a refusal has no effect. The
// limit therefore seeks the number at which an operation takes the target time on average.
//
// Latency alone would mislead it. Operations that wait for distant replicas or a slow disk take
// long however few there are, and only many at once achieve a good rate. So the limit falls only
// while the event loop is late, and it rises whenever requests wait although the loop is not.
// The loop can also be late because of other work. So if operations were slow even at their best
// recent moment, the target rises above that *base latency*. Their usual latency would not do: it
// includes the delay from the other bulkheads and nodes, whose limits would drive each other up.
import { performance, setTimeout } from "@dnd/async";
import type { FairQueue } from "./fair_queue.ts";

const TARGET_LATENCY_MS = 300;

const TARGET_PER_BASE_LATENCY = 1.5;

/** A sample averages at least this much, because single operations may end without any work. */
const MIN_SAMPLE = { count: 16, durationMs: 1_000 };

/** The base latency is the least sample of the current period and the previous one. */
const BASE_PERIOD_MS = 10_000;

/** Fewer operations would hardly share their messages and commits. */
const MIN_LIMIT = 16;

const PROBE_INTERVAL_MS = 20;

/** The loop is saturated if its timers are this late on average. */
const MAX_LAG_MS = 4;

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

  /** Call this before the operation releases its share. */
  recordEnd(latencyMs: number): void {
    this.#measureBase(latencyMs);
    const baseMs = Math.min(this.#base.previousMs, this.#base.currentMs);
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
