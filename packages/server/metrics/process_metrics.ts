// prom-client's default metrics: CPU, memory, garbage collection and the event loop.
import { collectDefaultMetrics, type Gauge, Registry } from "prom-client";

/** Gauges whose suffix promtool rejects. Each is the sum of a labelled gauge that remains. */
const MISNAMED_METRICS = [
  "nodejs_active_handles_total",
  "nodejs_active_requests_total",
  "nodejs_active_resources_total",
];

/** At the default of 10 ms, sampling the event loop costs more than the rest of an idle node. */
const LAG_SAMPLE_INTERVAL_MS = 100;

const LAG_STATISTICS = ["min", "max", "mean", "stddev", "p50", "p90", "p99"];

/** Without a sample since the last scrape, the minimum is 2^63 ns, and the mean is NaN. */
const NO_SAMPLE_SECONDS = 2 ** 62 / 1e9;

let registry: Registry | undefined;

/**
 * The default metrics start monitors that cannot be stopped. All nodes of a process therefore share
 * them, and a process that is never scraped does not start them.
 */
export function processRegistry(): Registry {
  registry ??= createRegistry();
  return registry;
}

function createRegistry(): Registry {
  const register = new Registry();
  collectDefaultMetrics({ register, eventLoopMonitoringPrecision: LAG_SAMPLE_INTERVAL_MS });
  for (const name of MISNAMED_METRICS) {
    register.removeSingleMetric(name);
  }

  for (const statistic of LAG_STATISTICS) {
    const gauge = register.getSingleMetric(`nodejs_eventloop_lag_${statistic}_seconds`) as Gauge;
    const set = gauge.set.bind(gauge) as (seconds: number) => void;
    // Node.js measures the time between two samples, so all but the deviation include the interval.
    const intervalSeconds = statistic === "stddev" ? 0 : LAG_SAMPLE_INTERVAL_MS / 1000;
    gauge.set = (_labels: unknown, seconds: number = 0) =>
      set(seconds < NO_SAMPLE_SECONDS ? Math.max(0, seconds - intervalSeconds) : 0);
  }
  return register;
}
