import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { median } from "@dnd/harness";
import { joinBlocks, table } from "@dnd/reference/markdown";
import { type Environment, renderEnvironment } from "../comparison/environment.ts";
import { COLORS, replaceResults, RESULTS_PAGE, ROOT } from "../pages.ts";
import { type Anomaly, countOf, DUPLICATES } from "./audit.ts";
import { renderChart } from "./chart.ts";
import { DEAD_MACHINE } from "./faults.ts";
import type { Trial } from "./measure.ts";
import { dndWithClient, dndWithIoredis, dndWithTunedIoredis } from "./systems/dnd.ts";
import { etcd } from "./systems/etcd.ts";
import { tunedRedis } from "./systems/redis.ts";

/** Redis Cluster with its defaults is left out, because its failover outlasts the fault. */
const PANELS = [
  { system: dndWithClient, color: COLORS.primary },
  { system: dndWithTunedIoredis, color: COLORS.primary },
  { system: dndWithIoredis, color: COLORS.primary },
  { system: etcd, color: COLORS.secondary },
  { system: tunedRedis, color: COLORS.secondary },
];

const CHART_VERSIONS = ["dnd", "Node.js", "etcd", "redis-server"];

const ANOMALY_COLUMNS: Record<string, readonly Anomaly[]> = {
  Unknown: ["failed-but-applied"],
  Duplicates: DUPLICATES,
  Lost: ["lost", "torn"],
};

export interface Report extends Environment {
  faultMs: number;
  trials: Trial[];
}

export function renderTable({ trials }: Report): string {
  const cases = [...new Map(trials.map((trial) => [trial.fault + trial.system, trial])).values()];
  const rows = cases.map(({ fault, system }, index) => {
    const repeats = trials.filter((trial) => trial.fault === fault && trial.system === system);
    const slowestMs = repeats.map((trial) => trial.slowestMs);
    const gapsMs = repeats.map((trial) => trial.gapMs);
    const seconds = [median(slowestMs), Math.max(...slowestMs), median(gapsMs)].map((ms) =>
      (ms / 1000).toFixed(2),
    );

    const findings = repeats.flatMap((trial) => trial.findings);
    const counts = [
      repeats.reduce((sum, { failedCount }) => sum + failedCount, 0),
      ...Object.values(ANOMALY_COLUMNS).map((anomalies) => countOf(findings, anomalies)),
    ].map((count) => count.toLocaleString("en-US"));

    return [fault === cases[index - 1]?.fault ? "" : fault, system, ...seconds, ...counts];
  });

  const columns = ["One node is", "System and client", "Slowest call", "At worst", "Gap", "Failed"];
  return table([...columns, ...Object.keys(ANOMALY_COLUMNS)], rows);
}

export async function publishTable(report: Report): Promise<void> {
  const environment = renderEnvironment(
    report,
    "Times are in seconds, and medians of three trials, except for the worst. Counts are totals.",
  );
  const results = joinBlocks([environment, renderTable(report)]);
  await replaceResults(join(ROOT, RESULTS_PAGE), "failover", results);
}

/** The chart needs only the trials of a dead machine, and so states its own conditions. */
export function publishChart(report: Report): void {
  const deaths = report.trials.filter(({ fault }) => fault === DEAD_MACHINE.label);
  const panels = PANELS.map(({ system: { label }, color }) => ({
    title: label.replaceAll("`", ""),
    color,
    trials: deaths.filter(({ system }) => system === label),
  }));
  const missing = panels.find(({ trials }) => trials.length === 0);
  if (missing !== undefined) {
    throw new RangeError(`Cannot draw the chart: measure ${missing.title} with --faults dead`);
  }

  const versions = Object.entries(report.versions).filter(([name]) =>
    CHART_VERSIONS.includes(name),
  );
  const conditions = `${report.date}: ${versions.map((entry) => entry.join(" ")).join(", ")}`;
  writeFileSync(join(ROOT, "packages/docs/failover.svg"), renderChart(panels, conditions));
}
