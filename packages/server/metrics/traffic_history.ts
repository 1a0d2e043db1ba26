// The request counts and latencies of the last minutes, so that the dashboard's charts are filled
// when it opens. Prometheus remains the long-term record.
//
// There is no timer. The first call of `record` or `samples` after an interval has ended completes
// that interval.
import { createHistogram } from "node:perf_hooks";
import type { TrafficSample } from "@dnd/api";
import { performance } from "@dnd/async";

export const TRAFFIC_INTERVAL_MS = 5_000;
const MAX_SAMPLES = 120;

/** The counts of one response. Each operation of a batch counts as a request. */
interface Outcome {
  requests: number;
  errors: number;
  /** Absent for an import, and if the node refused the request without working on it. */
  durationMs?: number;
}

/** Checks whether a status means that the node, and not the client, has failed. */
export function isServerFailure(status: number): boolean {
  return status >= 500 || status === 429;
}

export class TrafficHistory {
  readonly #now: () => number;
  readonly #completed: Omit<TrafficSample, "time">[] = [];
  readonly #latenciesMicros = createHistogram({ figures: 2 });
  #requests = 0;
  #errors = 0;
  #intervalStartedAt: number;

  /** @param now a monotonic clock, in milliseconds */
  constructor(now = () => performance.now()) {
    this.#now = now;
    this.#intervalStartedAt = now();
  }

  record({ requests, errors, durationMs }: Outcome): void {
    this.#completeIntervals();
    this.#requests += requests;
    this.#errors += errors;
    if (durationMs !== undefined) {
      this.#latenciesMicros.record(Math.max(1, Math.round(durationMs * 1000)));
    }
  }

  /**
   * Returns the completed intervals, oldest first.
   *
   * @param time the current time, in milliseconds since the Unix epoch
   */
  samples(time: number): TrafficSample[] {
    this.#completeIntervals();

    // The times are derived from the current time instead of being stored, so that they stay in
    // order if the system clock steps.
    const lastEnd = time - (this.#now() - this.#intervalStartedAt);
    return this.#completed.map((sample, index, { length }) => ({
      time: new Date(lastEnd - (length - 1 - index) * TRAFFIC_INTERVAL_MS).toISOString(),
      ...sample,
    }));
  }

  #completeIntervals(): void {
    const endedCount = Math.floor((this.#now() - this.#intervalStartedAt) / TRAFFIC_INTERVAL_MS);
    if (endedCount === 0) {
      return;
    }

    // After a long idle time, the loop need not add every empty interval. The first iteration adds
    // the last counts, and `MAX_SAMPLES` more push all older samples out.
    for (let index = 0; index < Math.min(endedCount, MAX_SAMPLES + 1); index++) {
      this.#completed.push({
        requests: this.#requests,
        errors: this.#errors,
        p50Ms: this.#percentileMs(50),
        p99Ms: this.#percentileMs(99),
      });
      this.#requests = 0;
      this.#errors = 0;
      this.#latenciesMicros.reset();
    }

    this.#completed.splice(0, this.#completed.length - MAX_SAMPLES);
    this.#intervalStartedAt += endedCount * TRAFFIC_INTERVAL_MS;
  }

  #percentileMs(percentile: number): number | null {
    const latencies = this.#latenciesMicros;
    return latencies.count === 0 ? null : latencies.percentile(percentile) / 1000;
  }
}
