// The results of the overload benchmark, as lines on the terminal, a table and a chart.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { joinBlocks, table } from "@dnd/reference/markdown";
import { type Environment, renderEnvironment } from "../comparison/environment.ts";
import { latencyPanel, linearPanel, renderLineChart } from "../line_chart.ts";
import { formatNumber, replaceResults, RESULTS_PAGE, ROOT } from "../pages.ts";
import type { Details, Point } from "./figures.ts";

const formatMs = (ms: number) => (Number.isFinite(ms) ? formatNumber(ms) : "failed");
const detail = (format: (details: Details) => string) => (point: Point) =>
  point.details === undefined ? "" : format(point.details);

const COLUMNS: Record<string, (point: Point) => string> = {
  System: ({ system, scenario }) => `${system}, ${scenario}`,
  Offered: ({ offeredRate }) => formatNumber(offeredRate),
  Goodput: ({ goodput }) => formatNumber(goodput),
  "p50 ms": ({ p50Ms }) => formatMs(p50Ms),
  "p99 ms": ({ p99Ms }) => formatMs(p99Ms),
  "Recovery s": ({ recoveryMs: ms }) => (Number.isFinite(ms) ? (ms / 1000).toFixed(1) : "longer"),
  "Not applied": detail(({ notAppliedShare }) => `${(100 * notAppliedShare).toFixed(1)}%`),
  "Requests per call": detail(({ requestsPerCall }) => requestsPerCall.toFixed(2)),
  "Light client ms": detail(({ lightMs }) => formatMs(lightMs)),
  "Health ms": detail(({ healthMs }) => formatMs(healthMs)),
};

export function formatPoint(point: Point): string {
  return Object.entries(COLUMNS)
    .filter(([, format]) => format(point) !== "")
    .map(([title, format]) => `${title}: ${format(point)}`)
    .join("  ");
}

/** Writes the table of all points, and the manual's chart of the first scenario. */
export async function publish(
  points: readonly Point[],
  { environment, method }: { environment: Environment; method: string },
): Promise<void> {
  const rows = points.map((point) => Object.values(COLUMNS).map((format) => format(point)));
  const markdown = [renderEnvironment(environment, method), table(Object.keys(COLUMNS), rows)];
  await replaceResults(join(ROOT, RESULTS_PAGE), "overload", joinBlocks(markdown));

  const charted = points.filter(({ scenario }) => scenario === points[0]?.scenario);
  const maxGoodput = 100 * Math.ceil(Math.max(...charted.map(({ goodput }) => goodput)) / 100);
  const panels = [
    linearPanel<Point>("Successful commands per second", maxGoodput, ({ goodput }) => goodput),
    latencyPanel("Their median and 99th percentile (dashed)"),
  ];
  const chart = renderLineChart("Three nodes with little CPU, under rising load", panels, charted);
  writeFileSync(join(ROOT, "packages/docs/overload.svg"), chart);
}
