// Writes the load curves of saved reports into the documentation, as a chart and tables.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { joinBlocks } from "@dnd/reference/markdown";
import { renderEnvironment } from "../../comparison/environment.ts";
import { formatNumber, replaceResults, RESULTS_PAGE } from "../../pages.ts";
import type { Report } from "../report.ts";
import { renderChart } from "./chart.ts";
import { type Curve, renderPoints } from "./points.ts";

const MIX_TITLES = {
  mixed: "60% GET, 20% SET, 10% EXPIRE and 10% INCR",
  reads: "95% GET and 5% SET",
};

/** Writes a table for each mix of commands. The first report gives the chart its mix. */
export async function publish(reportPaths: string[], root: string): Promise<void> {
  const runs = reportPaths.map(readRun);
  const [{ options, curve }] = runs as [Run];
  const pointsOf = (mix: string) =>
    runs.filter((run) => run.options.mix === mix).flatMap((run) => run.curve.points);

  const title = `Latency and CPU of ${options.nodes} nodes with ${formatNumber(options.keys)} keys`;
  writeFileSync(join(root, "packages/docs/load.svg"), renderChart(title, pointsOf(options.mix)));

  const conditions = renderEnvironment(
    curve,
    `Each row is ${options.steadySeconds} s of the ${options.workload} workload.`,
  );
  const mixes = [...new Set(runs.map((run) => run.options.mix))];
  const tables = mixes.flatMap((mix) => [`With ${MIX_TITLES[mix]}:`, renderPoints(pointsOf(mix))]);
  const markdown = joinBlocks([conditions, ...tables]);
  await replaceResults(join(root, RESULTS_PAGE), "service", markdown);
}

interface Run {
  options: Report["options"];
  curve: Curve;
}

function readRun(reportPath: string): Run {
  const { phases, options } = JSON.parse(readFileSync(reportPath, "utf8")) as Report;
  const curve = phases.findLast((phase) => phase.curve !== undefined)?.curve;
  if (curve === undefined) {
    throw new RangeError(`Cannot publish ${reportPath}: measure it with --phases curve`);
  }
  return { options, curve };
}
