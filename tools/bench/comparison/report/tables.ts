// Renders a run as Markdown, for the terminal and the benchmarks page.
import { joinBlocks, table } from "@dnd/reference/markdown";
import { formatNumber } from "../../pages.ts";
import { type Environment, renderEnvironment } from "../environment.ts";
import { DEFAULT_SETTINGS, type Result, type Settings } from "../measure.ts";
import { formatRange, medianOf, valuesOf } from "./figures.ts";

/** One run. results.json lists the runs that the published cases come from. */
export interface Report extends Environment {
  settings: Settings;
  results: Result[];
}

export function renderReport(report: Report): string {
  const { rounds, seconds, warmUpSeconds } = report.settings;

  return joinBlocks([
    renderWarning(report.settings),
    renderEnvironment(
      report,
      `Rounds: ${rounds}, of ${seconds} s per row, after a warm-up of ${warmUpSeconds} s per row.`,
    ),
    "Each figure is the median of the rounds. CPU time is in microseconds per operation.",
    renderResults(report.results),
  ]);
}

function renderResults(results: readonly Result[]): string {
  const figures = ["p50Ms", "p99Ms", "serverCpuMicros", "clientCpuMicros"] as const;

  return table(
    ["Case", "System", "ops/s", "Range", "p50 ms", "p99 ms", "Server CPU", "Client CPU"],
    results.map((result, index) => [
      result.case === results[index - 1]?.case ? "" : result.title,
      result.driver,
      formatNumber(medianOf(result, "opsPerSecond")),
      formatRange(valuesOf(result, "opsPerSecond")),
      ...figures.map((figure) => formatNumber(medianOf(result, figure))),
    ]),
  );
}

function renderWarning({ seconds, warmUpSeconds, rounds }: Settings): string {
  const isShortened =
    seconds < DEFAULT_SETTINGS.seconds ||
    warmUpSeconds < DEFAULT_SETTINGS.warmUpSeconds ||
    rounds < DEFAULT_SETTINGS.rounds;
  return isShortened ? "**This run was shorter than the default. Do not rely on it.**" : "";
}
