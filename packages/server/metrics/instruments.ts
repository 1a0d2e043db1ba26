// Building blocks for metrics whose values are read during a scrape.
import { Counter, type CounterConfiguration, Gauge, type Registry } from "prom-client";

/** A value, undefined to omit the series, or a value for each text of the metric's label. */
type Reading = number | undefined | Iterable<readonly [label: string, value: number]>;

interface Definition {
  name: string;
  help: string;
  label?: string;
  /** Called on every scrape. */
  read: () => Reading | Promise<Reading>;
}

export function registerGauge(registry: Registry, definition: Definition): void {
  new Gauge(toConfiguration(registry, definition));
}

/** Registers a counter whose totals are kept elsewhere. */
export function registerTotal(registry: Registry, definition: Definition): void {
  new Counter(toConfiguration(registry, definition));
}

function toConfiguration(registry: Registry, { name, help, label = "", read }: Definition) {
  async function collect(this: Pick<Gauge, "reset" | "remove" | "inc">): Promise<void> {
    const reading = await read();
    this.reset();
    if (reading === undefined) {
      this.remove();
    } else if (typeof reading === "number") {
      this.inc(reading);
    } else {
      for (const [text, value] of reading) {
        this.inc({ [label]: text }, value);
      }
    }
  }
  return { name, help, labelNames: label === "" ? [] : [label], registers: [registry], collect };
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
