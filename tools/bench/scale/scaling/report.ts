// The results of the scaling benchmark, as tables and a chart.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { sum } from "@dnd/harness";
import { joinBlocks, table } from "@dnd/reference/markdown";
import type { Environment } from "../../comparison/environment.ts";
import {
  COLORS,
  formatNumber,
  replaceResults,
  RESULTS_PAGE,
  ROOT,
  svgDocument,
} from "../../pages.ts";
import { type Layout, layoutsOf, nameOf } from "./layout.ts";
import type { ScalingResult, ScalingSettings } from "./measure.ts";
import { CALLERS_PER_NODE } from "./traffic.ts";

const LOAD_HEADER = [
  "Cluster",
  "Commands a second",
  "Ratio",
  "Each round",
  "Failed",
  "p50 ms",
  "p99 ms",
];
const COST_HEADER = [
  "Cluster",
  "CPU ms",
  "Client CPU ms",
  "RPCs",
  "Commits",
  "Non-replica coordinators",
];
const COSTS = ["cpuMs", "clientCpuMs", "rpcs", "commits"] as const;
const CHART = { width: 760, top: 50, left: 220, maxBarWidth: 430, barHeight: 18, rowHeight: 24 };

export interface ScalingReport extends Environment {
  settings: ScalingSettings;
  /** The CPU quota of each node, in cores. */
  quota: number;
  rounds: ScalingResult[][];
}

type Figure = Exclude<keyof ScalingResult, "layout" | "coordinatedCounts">;

/** Returns Markdown. */
export function renderReport(report: ScalingReport): string {
  const { date, machine, versions, settings, rounds } = report;
  const programs = Object.entries(versions).map((entry) => entry.join(" "));
  const summaries = summarize(report);

  const loadRows = summaries.map(({ name, trials, rate, ratio }) => [
    name,
    formatNumber(rate),
    ratio.toFixed(2),
    trials.map((trial) => formatNumber(trial.rate)).join(" / "),
    String(sum(trials.map(({ failedCount }) => failedCount))),
    formatNumber(meanOf(trials, "p50Ms")),
    formatNumber(meanOf(trials, "p99Ms")),
  ]);
  const costRows = summaries.map(({ name, trials }) => [
    name,
    ...COSTS.map((figure) => meanOf(trials, figure).toFixed(2)),
    `${(100 * meanOf(trials, "nonReplicaShare")).toFixed(1)}%`,
  ]);

  return joinBlocks([
    `Measured on ${date} with ${programs.join(" and ")}, on ${machine}.\n` +
      `Rounds: ${rounds.length}, with trials of ${settings.seconds.toFixed()} s, ` +
      `after a warm-up of ${formatNumber(settings.warmUpCommands)} commands per node. ` +
      "Failures are totals, and the other figures are means.",
    `${describeQuota(report)}, and ${CALLERS_PER_NODE} commands in flight. ` +
      `Automatic batching is ${settings.autoBatch ? "on" : "off"}.`,
    table(LOAD_HEADER, loadRows),
    "The cost of a command, for all nodes together and for the load generator:",
    table(COST_HEADER, costRows),
  ]);
}

/** Writes the tables and the chart of the benchmarks page. */
export async function publish(report: ScalingReport): Promise<void> {
  writeFileSync(join(ROOT, "tools/bench/scale/results.svg"), renderChart(report));
  await replaceResults(join(ROOT, RESULTS_PAGE), "scale", renderReport(report));
}

/** Draws a bar for each layout, inside the outline that linear scaling would fill. */
function renderChart(report: ScalingReport): string {
  const { width, top, left, maxBarWidth, barHeight, rowHeight } = CHART;
  const bars = summarize(report);
  const rates = bars.flatMap((bar) => [bar.rate, bar.linearRate]);
  const widthOf = (rate: number) => Math.round((maxBarWidth * rate) / Math.max(...rates));

  const elements = bars.flatMap(({ name, rate, linearRate, ratio }, row) => {
    const baseline = top + row * rowHeight;
    const box = `x="${left}" y="${baseline - barHeight + 4}" height="${barHeight}"`;
    const labelX = left + widthOf(Math.max(rate, linearRate)) + 6;
    return [
      `<text y="${baseline}">${name}</text>`,
      `<rect ${box} width="${widthOf(rate)}" fill="${COLORS.primary}"/>`,
      `<rect ${box} width="${widthOf(linearRate)}" fill="none" stroke="${COLORS.secondary}"/>`,
      `<text x="${labelX}" y="${baseline}">${formatNumber(rate)} (${ratio.toFixed(1)}×)</text>`,
    ];
  });

  const title = `Commands a second. ${describeQuota(report)}. The outlines show linear scaling.`;
  return svgDocument({ title, width, height: top + (bars.length - 0.5) * rowHeight }, elements);
}

/** Compares each layout with the smallest. */
function summarize({ settings, rounds }: ScalingReport) {
  const trialsOf = (layout: Layout) =>
    rounds.flat().filter((result) => nameOf(result.layout) === nameOf(layout));
  const smallest = { clusterCount: 1, size: Math.min(...settings.sizes), isGrouped: true };
  const baseRate = meanOf(trialsOf(smallest), "rate");

  return layoutsOf(settings.sizes).map((layout) => {
    const trials = trialsOf(layout);
    const rate = meanOf(trials, "rate");
    const linearRate = (baseRate * layout.clusterCount * layout.size) / smallest.size;
    return { name: nameOf(layout), trials, rate, linearRate, ratio: rate / baseRate };
  });
}

function describeQuota({ quota }: ScalingReport): string {
  return `Each node has ${(100 * quota).toFixed()}% of a core`;
}

function meanOf(trials: readonly ScalingResult[], figure: Figure): number {
  return sum(trials.map((trial) => trial[figure])) / trials.length;
}
