// Estimates the most frequent keys in constant memory, with the Space-Saving algorithm (Metwally,
// Agrawal and El Abbadi, "Efficient Computation of Frequent and Top-k Elements in Data Streams").
//
// A key without a counter takes over the smallest one, and inherits its count as a possible error.
// A key that has more than one in `COUNTER_COUNT` of the operations is therefore never lost.
//
// Space-Saving cannot forget, so each interval has its own summary, and the oldest is dropped.
import type { BusyKey } from "@dnd/api";
import { performance } from "@dnd/async";

const COUNTER_COUNT = 128;
const WINDOW_MS = 60_000;
const INTERVAL_MS = 10_000;

/**
 * An interval counts this many operations exactly. Of the next as many it samples every second one,
 * then every third, and so on, so that the cost hardly grows with the load.
 */
const EXACT_OPERATIONS = 1_000;

interface Counter extends BusyKey {
  /** The part of the count that may belong to other keys. */
  error: number;
}

class Summary {
  readonly startedAt: number;
  readonly counters = new Map<string, Counter>();
  #operationCount = 0;
  /** No counter is smaller than this. */
  #minCount = 0;
  /** The counters that had `minCount` at the last search. Some may have grown since. */
  #smallest: Counter[] = [];

  constructor(startedAt: number) {
    this.startedAt = startedAt;
  }

  record(key: string): void {
    const weight = Math.ceil(++this.#operationCount / EXACT_OPERATIONS);
    if (Math.random() * weight >= 1) {
      return;
    }

    const counter = this.counters.get(key);
    if (counter !== undefined) {
      counter.count += weight;
      return;
    }

    // One sample proves only one operation. Rare keys would otherwise look as busy as the weight.
    const count = this.#makeRoom() + weight;
    this.counters.set(key, { key, count, error: count - 1 });
  }

  /** Removes the smallest counter if all are in use, and returns its count. */
  #makeRoom(): number {
    if (this.counters.size < COUNTER_COUNT) {
      return 0;
    }

    while (true) {
      const counter = this.#smallest.pop();
      if (counter === undefined) {
        this.#findSmallest();
      } else if (counter.count === this.#minCount) {
        this.counters.delete(counter.key);
        return counter.count;
      }
    }
  }

  /** Rare keys leave many counters with the same count, so one search serves many removals. */
  #findSmallest(): void {
    const counters = [...this.counters.values()];
    this.#minCount = Math.min(...counters.map(({ count }) => count));
    this.#smallest = counters.filter(({ count }) => count === this.#minCount).reverse();
  }
}

/** The most frequent keys of the last minute. */
export class BusyKeys {
  #current = new Summary(-Infinity);
  #previous: Summary[] = [];

  record(key: string, now = performance.now()): void {
    if (now - this.#current.startedAt >= INTERVAL_MS) {
      this.#previous = this.#recentSummaries(now);
      this.#current = new Summary(now);
    }
    this.#current.record(key);
  }

  /** Returns the busiest keys first. The counts leave out the possible error. */
  list(now = performance.now()): BusyKey[] {
    const counters = this.#recentSummaries(now).flatMap(({ counters }) => [...counters.values()]);
    const counts = counters.map(({ key, count, error }) => ({ key, count: count - error }));
    return sumByKey(counts).slice(0, COUNTER_COUNT);
  }

  #recentSummaries(now: number): Summary[] {
    return [...this.#previous, this.#current].filter(
      ({ startedAt }) => now - startedAt < WINDOW_MS,
    );
  }
}

/** Adds up the counts of each key, and returns the busiest keys first. */
export function sumByKey(counts: readonly BusyKey[]): BusyKey[] {
  const totals = new Map<string, number>();
  for (const { key, count } of counts) {
    totals.set(key, (totals.get(key) ?? 0) + count);
  }
  return Array.from(totals, ([key, count]) => ({ key, count })).sort((a, b) => b.count - a.count);
}
