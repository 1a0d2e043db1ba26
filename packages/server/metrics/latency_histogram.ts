// A Prometheus histogram for what is timed on every request. The histogram of prom-client validates
// the labels of each observation, and joins them into a string to find its series. This one keeps
// plain counts, and attaches the labels only during a scrape.
import type { Metric, Registry } from "prom-client";

const BUCKETS_SECONDS = [0.001, 0.005, 0.025, 0.1, 0.5, 2.5, 10, Infinity];

type LabelValue = string | number;

interface Definition<Labels> {
  name: string;
  help: string;
  labelNames: { [Position in keyof Labels]: string };
}

/** The observations that have the same labels. */
class Series {
  /** Each observation counts only in the first bucket that it fits. */
  readonly counts = BUCKETS_SECONDS.map(() => 0);
  sumSeconds = 0;
  /** The series that have one more label, by its value. */
  readonly children = new Map<LabelValue, Series>();
}

const createSeries = () => new Series();

/** Counts durations, and reports them in seconds. `Labels` are the values of its labels. */
export class LatencyHistogram<Labels extends readonly LabelValue[]> {
  readonly #name: string;
  readonly #labelNames: readonly string[];
  readonly #root = new Series();

  constructor(registry: Registry, { name, help, labelNames }: Definition<Labels>) {
    this.#name = name;
    this.#labelNames = labelNames;

    const description = { name, help, type: "histogram" };
    const get = () => ({ ...description, values: [...this.#samplesOf(this.#root, {})] });
    // A registry needs only these fields, but its types admit only the classes of prom-client.
    registry.registerMetric({ ...description, get } as unknown as Metric);
  }

  observe(labels: Labels, durationMs: number): void {
    let series = this.#root;
    for (const value of labels) {
      series = series.children.getOrInsertComputed(value, createSeries);
    }

    const seconds = durationMs / 1000;
    const bucket = BUCKETS_SECONDS.findIndex((bound) => seconds <= bound);
    series.counts[bucket] = (series.counts[bucket] ?? 0) + 1;
    series.sumSeconds += seconds;
  }

  *#samplesOf(series: Series, labels: Record<string, LabelValue>): Generator<object> {
    const nextLabel = this.#labelNames[Object.keys(labels).length];
    if (nextLabel !== undefined) {
      for (const [value, child] of series.children) {
        yield* this.#samplesOf(child, { ...labels, [nextLabel]: value });
      }
      return;
    }

    let count = 0;
    for (const [bucket, bound] of BUCKETS_SECONDS.entries()) {
      count += series.counts[bucket] ?? 0;
      const le = bound === Infinity ? "+Inf" : bound;
      yield { metricName: `${this.#name}_bucket`, labels: { le, ...labels }, value: count };
    }
    yield { metricName: `${this.#name}_sum`, labels, value: series.sumSeconds };
    yield { metricName: `${this.#name}_count`, labels, value: count };
  }
}
