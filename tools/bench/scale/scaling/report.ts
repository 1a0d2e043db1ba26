// The results of the scaling benchmark, as tables and a chart.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { joinBlocks, table } from "@dnd/reference/markdown";
import type { Environment } from "../../comparison/environment.ts";
import { COLORS, formatNumber, replaceResults, ROOT, svgDocument } from "../../pages.ts";
import {
  type Layout,
  layoutsOf,
  nameOf,
  quotaOf,
  type ScalingResult,
  type ScalingSettings,
} from "./measure.ts";
import { CONNECTIONS_PER_NODE, type Trial } from "./traffic.ts";

const HEADER = [
  "Nodes",
  "Commands a second",
  "Range",
  "Failed",
  "p50 ms",
  "p99 ms",
  "CPU ms",
  "RPCs",
  "Commits",
];
const SATURATED = `Saturated by ${CONNECTIONS_PER_NODE} connections to each node`;
const CHART = { width: 760, top: 50, left: 95, maxBarWidth: 535, barHeight: 18, rowHeight: 24 };

export interface ScalingReport extends Environment {
  settings: ScalingSettings;
  results: ScalingResult[];
}

type Phase = Exclude<keyof ScalingResult, "layout">;

/** Returns Markdown. */
export function renderReport(report: ScalingReport): string {
  const { date, machine, versions, settings } = report;
  const programs = Object.entries(versions).map((entry) => entry.join(" "));

  return joinBlocks([
    `Measured on ${date} with ${programs.join(" and ")}, on ${machine}.\n` +
      `Rounds: ${settings.rounds}. Each figure is their mean. ` +
      "CPU time, RPCs and commits are per command, for all nodes together.",
    `${describeQuota(settings)}. ${describeLimits(settings)}:`,
    renderTable(report, "highest"),
    `${SATURATED}, at the same quotas:`,
    renderTable(report, "saturated"),
    `${SATURATED}, without quotas, so that every cluster has the same cores:`,
    renderTable(report, "unlimited"),
  ]);
}

/** Writes the tables into the benchmarks page, and the chart that it shares with the README. */
export async function publish(report: ScalingReport): Promise<void> {
  const docs = join(ROOT, "packages/docs");
  writeFileSync(join(docs, "scaling.svg"), renderChart(report));
  await replaceResults(join(docs, "benchmarks.md"), "scale", renderReport(report));
}

function renderTable(report: ScalingReport, phase: Phase): string {
  const rows = layoutsOf(report.settings).map((layout) => {
    const trials = trialsOf(report, layout, phase);
    const rates = trials.map(({ rate }) => rate);
    return [
      nameOf(layout),
      formatNumber(meanOf(trials, "rate")),
      `${formatNumber(Math.min(...rates))} to ${formatNumber(Math.max(...rates))}`,
      String(Math.ceil(meanOf(trials, "failedCount"))),
      ...(["p50Ms", "p99Ms"] as const).map((figure) => formatNumber(meanOf(trials, figure))),
      ...(["cpuMs", "rpcs", "commits"] as const).map((figure) => meanOf(trials, figure).toFixed(2)),
    ];
  });
  return table(HEADER, rows);
}

/** Draws a bar for each layout, inside the outline that linear scaling would fill. */
function renderChart(report: ScalingReport): string {
  const { width, top, left, maxBarWidth, barHeight, rowHeight } = CHART;
  const { settings } = report;
  const panels = [
    { heading: describeLimits(settings), bars: barsOf(report, "highest") },
    { heading: SATURATED, bars: barsOf(report, "saturated") },
  ];
  const rates = panels.flatMap(({ bars }) => bars.flatMap((bar) => [bar.rate, bar.linearRate]));
  const widthOf = (rate: number) => Math.round((maxBarWidth * rate) / Math.max(...rates));

  const elements: string[] = [];
  let baseline = top;
  for (const { heading, bars } of panels) {
    elements.push(`<text y="${baseline}" font-weight="bold">${heading}</text>`);
    for (const { name, rate, linearRate, factor } of bars) {
      baseline += rowHeight;
      const box = `x="${left}" y="${baseline - barHeight + 4}" height="${barHeight}"`;
      const labelX = left + widthOf(Math.max(rate, linearRate)) + 6;
      elements.push(
        `<text y="${baseline}">${name} nodes</text>`,
        `<rect ${box} width="${widthOf(rate)}" fill="${COLORS.primary}"/>`,
        `<rect ${box} width="${widthOf(linearRate)}" fill="none" stroke="${COLORS.secondary}"/>`,
        `<text x="${labelX}" y="${baseline}">${formatNumber(rate)} (${factor.toFixed(1)}×)</text>`,
      );
    }
    baseline += 1.5 * rowHeight;
  }

  const title = `Commands a second. ${describeQuota(settings)}. The outlines show linear scaling.`;
  return svgDocument({ title, width, height: baseline - rowHeight }, elements);
}

/** Compares each layout with the smallest. */
function barsOf(report: ScalingReport, phase: Phase) {
  const rateOf = (layout: Layout) => meanOf(trialsOf(report, layout, phase), "rate");
  const smallest = { clusterCount: 1, size: Math.min(...report.settings.sizes) };
  return layoutsOf(report.settings).map((layout) => ({
    name: nameOf(layout),
    rate: rateOf(layout),
    linearRate: (rateOf(smallest) * layout.clusterCount * layout.size) / smallest.size,
    factor: rateOf(layout) / rateOf(smallest),
  }));
}

function describeQuota(settings: ScalingSettings): string {
  return `Each node has ${(100 * quotaOf(settings)).toFixed()}% of a core`;
}

function describeLimits({ p50Ms, p99Ms }: ScalingSettings): string {
  return `The highest rate with a median within ${p50Ms} ms, and 99% within ${p99Ms / 1000} s`;
}

function trialsOf({ results }: ScalingReport, layout: Layout, phase: Phase): Trial[] {
  return results
    .filter((result) => nameOf(result.layout) === nameOf(layout))
    .map((result) => result[phase]);
}

function meanOf(trials: readonly Trial[], figure: keyof Trial): number {
  return trials.reduce((sum, trial) => sum + trial[figure], 0) / trials.length;
}
