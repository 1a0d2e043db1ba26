// Writes a run into the repository: the raw results, the chart, and the generated parts of the
// benchmarks page and the README.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { replaceResults, writeFormatted } from "../../pages.ts";
import { renderChart } from "./chart.ts";
import { renderReport, renderSummary, type Report } from "./tables.ts";

/** @throws if a page lacks its markers. The raw results are saved even then. */
export async function publish(report: Report, root: string): Promise<void> {
  const basePath = join(root, "packages/docs/benchmarks");

  await writeFormatted(`${basePath}.json`, JSON.stringify(report, roundFractions, 2));
  writeFileSync(`${basePath}.svg`, renderChart(report.results));
  await replaceResults(`${basePath}.md`, "comparison", renderReport(report));
  await replaceResults(join(root, "README.md"), "comparison", renderSummary(report));
}

function roundFractions(_key: string, value: unknown): unknown {
  return typeof value === "number" ? Number(value.toFixed(3)) : value;
}
