import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { median } from "@dnd/harness";
import { joinBlocks, table } from "@dnd/reference/markdown";
import { type Environment, renderEnvironment } from "../comparison/environment.ts";
import { COLORS, replaceResults, ROOT } from "../pages.ts";
import type { Anomaly } from "./audit.ts";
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

const ANOMALY_COLUMNS: Record<Anomaly, string> = {
  "counted-twice": "Counted twice",
  "failed-but-applied": "Failed, but applied",
  "refused-but-applied": "Refused, but applied",
  "late-put": "Late puts",
  lost: "Lost",
};

export interface Report extends Environment {
  faultMs: number;
  trials: Trial[];
}

/** Formats the median, and the range unless it rounds to one number. */
function describe(values: number[], decimals = 0, unit = ""): string {
  const [low, middle, high] = [Math.min(...values), median(values), Math.max(...values)].map(
    (value) => value.toFixed(decimals),
  );
  return `${middle}${unit}${low === high ? "" : ` (${low} to ${high})`}`;
}

export function renderTable({ trials }: Report): string {
  const cases = [...new Map(trials.map((trial) => [trial.fault + trial.system, trial])).values()];
  const rows = cases.map(({ fault, system }, index) => {
    const repeats = trials.filter((trial) => trial.fault === fault && trial.system === system);
    const seconds = (figure: "slowestMs" | "gapMs") => {
      const values = repeats.map((trial) => trial[figure] / 1000);
      return describe(values, 2, " s");
    };
    const anomalyCounts = Object.keys(ANOMALY_COLUMNS).map((name) =>
      repeats.map(({ findings }) => findings.filter(({ anomaly }) => anomaly === name).length),
    );

    return [
      fault === cases[index - 1]?.fault ? "" : fault,
      system,
      seconds("slowestMs"),
      seconds("gapMs"),
      describe(repeats.map(({ failedCount }) => failedCount)),
      ...anomalyCounts.map((counts) => describe(counts)),
    ];
  });

  const columns = [
    "One node is",
    "System and client",
    "Slowest call",
    "Longest gap",
    "Failed calls",
  ];
  return table([...columns, ...Object.values(ANOMALY_COLUMNS)], rows);
}

export async function publish(report: Report): Promise<void> {
  const environment = renderEnvironment(
    report,
    "Each cell has the median and the range of three trials.",
  );
  const docs = join(ROOT, "packages/docs");
  const results = joinBlocks([environment, renderTable(report)]);
  await replaceResults(join(docs, "benchmarks.md"), "failover", results);

  const deaths = report.trials.filter(({ fault }) => fault === DEAD_MACHINE.label);
  const panels = PANELS.map(({ system: { label }, color }) => ({
    title: label.replaceAll("`", ""),
    color,
    trials: deaths.filter(({ system }) => system === label),
  }));
  writeFileSync(join(docs, "failover.svg"), renderChart(panels));
}
