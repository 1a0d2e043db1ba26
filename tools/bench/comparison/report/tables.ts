// Renders a run as Markdown, for the terminal, the benchmarks page and the README.
import { joinBlocks, table } from "@dnd/reference/markdown";
import { formatNumber } from "../../pages.ts";
import type { CaseName } from "../cases.ts";
import type { Environment } from "../environment.ts";
import { DEFAULT_SETTINGS, type Result, type Settings } from "../measure.ts";
import { dndWithClient, dndWithWrk } from "../systems/dnd.ts";
import { etcd } from "../systems/etcd.ts";
import { formatRange, medianOf, valuesOf } from "./figures.ts";

const SUMMARY_CASES: CaseName[] = ["put", "get", "single-put"];

/** The content of benchmarks.json. */
export interface Report extends Environment {
  settings: Settings;
  results: Result[];
}

export function renderReport(report: Report): string {
  const { date, machine, loadAverage, settings, results } = report;
  const versions = Object.entries(report.versions).map((entry) => entry.join(" "));

  return joinBlocks([
    renderWarning(settings),
    [
      `- Measured on ${date}. Rounds: ${settings.rounds}, of ${settings.seconds} s per row, ` +
        `after a warm-up of ${settings.warmUpSeconds} s per row.`,
      `- Machine: ${machine}. Load average at the start: ${loadAverage.toFixed(2)}.`,
      `- Versions: ${versions.join(", ")}.`,
    ].join("\n"),
    "Each figure is the median of the rounds. CPU time is in microseconds per operation.",
    renderResults(results),
  ]);
}

/** Renders the comparison with etcd, for the README. */
export function renderSummary({ settings, versions, results }: Report): string {
  const rows = SUMMARY_CASES.map((name) => {
    const ofCase = results.filter((result) => result.case === name);
    const cells = [dndWithClient, dndWithWrk, etcd].map((driver) => {
      const result = ofCase.find((each) => each.driver === driver.name);
      return result === undefined ? "-" : formatNumber(medianOf(result, "opsPerSecond"));
    });
    return [ofCase[0]?.title ?? name, ...cells];
  });

  const header = ["Requests per second", "`@dnd/client`", "dnd with wrk", `etcd ${versions.etcd}`];
  return joinBlocks([renderWarning(settings), table(header, rows)]);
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
