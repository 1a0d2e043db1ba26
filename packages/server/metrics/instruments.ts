// Building blocks for metrics whose values are read during a scrape.
import { Counter, type CounterConfiguration, Gauge, type Registry } from "prom-client";

export const LATENCY_BUCKETS_SECONDS = [0.001, 0.005, 0.025, 0.1, 0.5, 2.5, 10];

interface GaugeDefinition {
  name: string;
  help: string;
  /** Returns the current value, or undefined to omit the series. Called on every scrape. */
  read: () => number | undefined | Promise<number | undefined>;
}

export function registerGauge(registry: Registry, { name, help, read }: GaugeDefinition): void {
  new Gauge({
    name,
    help,
    registers: [registry],
    async collect() {
      const value = await read();
      if (value === undefined) {
        this.remove();
      } else {
        this.set(value);
      }
    },
  });
}

/**
 * Registers a counter with one label. Its series start at 0, because `rate()` misses the first
 * increment of a series that did not exist before.
 */
export function registerLabelledCounter<Label extends string>(
  registry: Registry,
  definition: Pick<CounterConfiguration<Label>, "name" | "help"> & {
    label: Label;
    values: readonly string[];
  },
): Counter<Label> {
  const { name, help, label, values } = definition;
  const counter = new Counter({ name, help, labelNames: [label], registers: [registry] });
  for (const value of values) {
    counter.labels(value).inc(0);
  }
  return counter;
}
