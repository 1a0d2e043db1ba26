// Writes a run into the repository: the raw results, the chart, and the generated parts of the
// benchmarks page and the README.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { joinBlocks } from "@dnd/reference/markdown";
import { format, resolveConfig } from "prettier";
import { renderChart } from "./chart.ts";
import { renderReport, renderSummary, type Report } from "./tables.ts";

const START_MARKER = "<!-- Start of the generated results. Do not edit them. -->";
const END_MARKER = "<!-- End of the generated results. -->";

/** @throws if a page lacks its markers. The raw results are saved even then. */
export async function publish(report: Report, root: string): Promise<void> {
  const basePath = join(root, "packages/docs/benchmarks");

  await writeFormatted(`${basePath}.json`, JSON.stringify(report, roundFractions, 2));
  writeFileSync(`${basePath}.svg`, renderChart(report.results));
  await replaceResults(`${basePath}.md`, renderReport(report));
  await replaceResults(join(root, "README.md"), renderSummary(report));
}

async function replaceResults(path: string, markdown: string): Promise<void> {
  const page = readFileSync(path, "utf8");
  const start = page.indexOf(START_MARKER);
  const end = page.indexOf(END_MARKER);
  if (start === -1 || end < start) {
    throw new Error(`${path} must contain ${START_MARKER}, followed by ${END_MARKER}`);
  }

  const blocks = [page.slice(0, start) + START_MARKER, markdown, page.slice(end)];
  await writeFormatted(path, joinBlocks(blocks));
}

async function writeFormatted(filepath: string, text: string): Promise<void> {
  writeFileSync(filepath, await format(text, { ...(await resolveConfig(filepath)), filepath }));
}

function roundFractions(_key: string, value: unknown): unknown {
  return typeof value === "number" ? Number(value.toFixed(3)) : value;
}
