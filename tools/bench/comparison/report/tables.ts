// Renders a run as Markdown, for the terminal, the benchmarks page and the README.
import { joinBlocks, table } from "@dnd/reference/markdown";
import { formatNumber } from "../../pages.ts";
import type { CaseName } from "../cases.ts";
import type { Environment } from "../environment.ts";
import { DEFAULT_SETTINGS, type Result, type Settings } from "../measure.ts";
import { dndWithClient, dndWithWrk } from "../systems/dnd.ts";
import { etcd } from "../systems/etcd.ts";
import { etcdWithClient } from "../systems/etcd_client.ts";
import { formatRange, medianOf, valuesOf } from "./figures.ts";

const SUMMARY_CASES: CaseName[] = ["put", "get", "increment", "single-put"];
const SUMMARY_COLUMNS = [[dndWithClient], [dndWithWrk], [etcd, etcdWithClient]];

/** One run. benchmarks.json lists the runs that the published cases come from. */
export interface Report extends Environment {
  settings: Settings;
  results: Result[];
}

export function renderReport(report: Report): string {
  return joinBlocks([
    renderConditions(report, "row"),
    "Each figure is the median of the rounds. CPU time is in microseconds per operation.",
    renderResults(report.results),
  ]);
}

/** Renders when, where and for how long a run measured. */
export function renderConditions(report: Omit<Report, "results">, warmUpUnit: string): string {
  const { date, machine, loadAverage, settings } = report;
  const versions = Object.entries(report.versions).map((entry) => entry.join(" "));

  return joinBlocks([
    renderWarning(settings),
    [
      `- Measured on ${date}. Rounds: ${settings.rounds}, of ${settings.seconds} s per row, ` +
        `after a warm-up of ${settings.warmUpSeconds} s per ${warmUpUnit}.`,
      `- Machine: ${machine}. Load average at the start: ${loadAverage.toFixed(2)}.`,
      `- Versions: ${versions.join(", ")}.`,
    ].join("\n"),
  ]);
}

/** Renders the comparison with etcd, for the README. */
export function renderSummary(reports: readonly Report[]): string {
  const sources = reports.filter(({ results }) =>
    SUMMARY_CASES.some((name) => results.some((result) => result.case === name)),
  );
  const results = sources.flatMap((report) => report.results);
  const rows = SUMMARY_CASES.map((name) => {
    const ofCase = results.filter((result) => result.case === name);
    const cells = SUMMARY_COLUMNS.map((drivers) => {
      const result = ofCase.find((each) => drivers.some((driver) => driver.name === each.driver));
      return result === undefined ? "-" : formatNumber(medianOf(result, "opsPerSecond"));
    });
    return [ofCase[0]?.title ?? name, ...cells];
  });

  const etcdVersions = [...new Set(sources.map(({ versions }) => versions.etcd))].join(" or ");
  const header = ["Requests per second", "`@dnd/client`", "dnd with wrk", `etcd ${etcdVersions}`];
  return joinBlocks([
    ...new Set(sources.map(({ settings }) => renderWarning(settings))),
    table(header, rows),
    sources.length > 1 ? `The rows come from ${sources.length} runs, so compare within a row.` : "",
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
