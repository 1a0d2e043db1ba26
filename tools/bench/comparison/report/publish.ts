// Writes a run into @dnd/docs: the raw results, the chart and the generated part of the page.
import { readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { joinBlocks } from "@dnd/reference/markdown";
import { format, resolveConfig } from "prettier";
import { renderChart } from "./chart.ts";
import type { Report } from "./results.ts";
import { renderEnvironment, renderResults } from "./tables.ts";

const DOCS_ROOT = new URL("../", import.meta.resolve("@dnd/docs"));
const START_MARKER = "<!-- Start of the generated results. Do not edit them. -->";
const END_MARKER = "<!-- End of the generated results. -->";

/** @throws if the page lacks its markers. The raw results are saved even then. */
export async function publish(report: Report): Promise<void> {
  await writeFormatted("benchmarks.json", JSON.stringify(report, roundFractions, 2));
  writeFileSync(docsPath("benchmarks.svg"), renderChart([...report.table, ...report.ycsb]));

  const page = readFileSync(docsPath("benchmarks.md"), "utf8");
  const start = page.indexOf(START_MARKER);
  const end = page.indexOf(END_MARKER);
  if (start === -1 || end < start) {
    throw new Error(`benchmarks.md must contain ${START_MARKER}, followed by ${END_MARKER}`);
  }

  const generated = joinBlocks([START_MARKER, renderEnvironment(report), renderResults(report)]);
  await writeFormatted(
    "benchmarks.md",
    `${page.slice(0, start)}${generated}\n\n${page.slice(end)}`,
  );
}

async function writeFormatted(name: string, text: string): Promise<void> {
  const filepath = docsPath(name);
  writeFileSync(filepath, await format(text, { ...(await resolveConfig(filepath)), filepath }));
}

function docsPath(name: string): string {
  return fileURLToPath(new URL(name, DOCS_ROOT));
}

function roundFractions(_key: string, value: unknown): unknown {
  return typeof value === "number" ? Number(value.toFixed(3)) : value;
}
