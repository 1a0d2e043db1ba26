// Writes the load curve of a saved report into the documentation, as a chart and a table.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { joinBlocks } from "@dnd/reference/markdown";
import { renderEnvironment } from "../../comparison/environment.ts";
import { formatNumber, replaceResults } from "../../pages.ts";
import type { Report } from "../report.ts";
import { renderChart } from "./chart.ts";
import { renderPoints } from "./points.ts";

export async function publish(reportPath: string, docsDirectory: string): Promise<void> {
  const { phases, options } = JSON.parse(readFileSync(reportPath, "utf8")) as Report;
  const curve = phases.findLast((phase) => phase.curve !== undefined)?.curve;
  if (curve === undefined) {
    throw new RangeError(`Cannot publish ${reportPath}: measure it with --phases curve`);
  }

  const title = `Latency and CPU of ${options.nodes} nodes with ${formatNumber(options.keys)} keys`;
  writeFileSync(join(docsDirectory, "load.svg"), renderChart(title, curve.points));

  const conditions = renderEnvironment(
    curve,
    `Each row is ${options.steadySeconds} s of the ${options.workload} workload.`,
  );
  const markdown = joinBlocks([conditions, renderPoints(curve.points)]);
  await replaceResults(join(docsDirectory, "benchmarks.md"), "service", markdown);
}
