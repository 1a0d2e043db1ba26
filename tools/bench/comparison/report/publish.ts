// Writes a run into the repository: the raw results, the chart, and the generated parts of the
// benchmarks page.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { joinBlocks } from "@dnd/reference/markdown";
import { replaceResults, RESULTS_PAGE, writeFormatted } from "../../pages.ts";
import { CASES } from "../cases.ts";
import { renderChart } from "./chart.ts";
import { renderReport, type Report } from "./tables.ts";

/** @throws if a page lacks its markers. The raw results are saved even then. */
export async function publish(report: Report, root: string): Promise<void> {
  const basePath = join(root, "tools/bench/comparison/results");
  const published = JSON.parse(readFileSync(`${basePath}.json`, "utf8")) as Report[];
  const reports = addReport(published, report);

  await writeFormatted(`${basePath}.json`, JSON.stringify(reports, roundFractions, 2));
  writeFileSync(`${basePath}.svg`, renderChart(reports.flatMap(({ results }) => results)));
  await replaceResults(
    join(root, RESULTS_PAGE),
    "comparison",
    joinBlocks(reports.map(renderReport)),
  );
}

/** Replaces whole cases, so that the systems of a case are always compared within one run. */
export function addReport(published: readonly Report[], report: Report): Report[] {
  const keptCases = new Set<string>(CASES.map(({ name }) => name));
  for (const result of report.results) {
    keptCases.delete(result.case);
  }

  const earlier = published.map((each) => ({
    ...each,
    results: each.results.filter((result) => keptCases.has(result.case)),
  }));
  return [...earlier.filter(({ results }) => results.length > 0), report];
}

function roundFractions(_key: string, value: unknown): unknown {
  return typeof value === "number" ? Number(value.toFixed(3)) : value;
}
