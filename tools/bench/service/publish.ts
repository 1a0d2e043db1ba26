// Writes a saved report into the benchmarks page, as a chart and a table.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { table } from "@dnd/reference/markdown";
import { formatNumber, replaceResults } from "../pages.ts";
import { renderChart } from "./chart.ts";
import { countErrors, phasesUnderLoad, type Report, total } from "./report.ts";

const HEADER = ["Phase", "Seconds", "Errors", "p50 ms", "p99.9 ms", "Cores", "Written MB/s"];

export async function publish(reportPath: string, docsDirectory: string): Promise<void> {
  const report = JSON.parse(readFileSync(reportPath, "utf8")) as Report;
  const rows = phasesUnderLoad(report).map((phase) => [
    phase.result === "ended" ? phase.name : `${phase.name} (${phase.result})`,
    formatNumber(phase.durationSeconds),
    String(countErrors(phase)),
    formatNumber(phase.p50Ms),
    formatNumber(phase.p999Ms),
    (total(phase, "cpuMs") / 1000 / phase.durationSeconds).toFixed(1),
    formatNumber(total(phase, "writtenBytes") / 1e6 / phase.durationSeconds),
  ]);
  if (rows.length === 0) {
    throw new RangeError(`Cannot publish ${reportPath}: it has no phase with commands`);
  }

  writeFileSync(join(docsDirectory, "service.svg"), renderChart(report));
  await replaceResults(join(docsDirectory, "benchmarks.md"), "service", table(HEADER, rows));
}
