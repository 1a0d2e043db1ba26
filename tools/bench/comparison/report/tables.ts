// Renders results as Markdown, for the terminal and for the benchmarks page.
import { codeBlock, joinBlocks, table } from "@dnd/reference/markdown";
import type { EmbeddedResult } from "../embedded.ts";
import type { CaseResult } from "../run_suite.ts";
import { DEFAULT_SETTINGS, formatNumber, type Report, type Results } from "./results.ts";

/** Renders a section for each benchmark that ran, followed by the ratios and the losses. */
export function renderResults(results: Results): string {
  const cases = [...results.table, ...results.ycsb];

  return joinBlocks([
    section("Small values", renderCases(results.table)),
    section("YCSB", renderCases(results.ycsb)),
    section("Embedded", renderEmbedded(results.embedded)),
    section("Targets", renderTargets(results)),
    section("Where dnd loses", renderLosses(cases)),
    section("Errors", renderErrors(cases)),
  ]);
}

export function renderEnvironment(report: Report): string {
  const { warmUpMs, durationMs, recordCount } = report.settings;
  const versions = Object.entries(report.versions).map((entry) => entry.join(" "));
  const isShortened =
    warmUpMs < DEFAULT_SETTINGS.warmUpMs ||
    durationMs < DEFAULT_SETTINGS.durationMs ||
    recordCount < DEFAULT_SETTINGS.recordCount;

  return joinBlocks([
    isShortened ? "**This run was shorter or smaller than the default. Do not rely on it.**" : "",
    list([
      `Measured on ${report.date}, for ${durationMs / 1000} s per case, with a warm-up of ` +
        `${warmUpMs / 1000} s and ${recordCount.toLocaleString("en-US")} YCSB records.`,
      `Machine: ${report.machine}. Load average at the start: ${report.loadAverage.toFixed(2)}.`,
      `Versions: ${versions.join(", ")}.`,
    ]),
  ]);
}

function renderCases(cases: readonly CaseResult[]): string {
  const labels = [...new Set(cases.map(labelOf))];
  const grouped = labels.flatMap((label) => cases.filter((result) => labelOf(result) === label));

  return table(
    ["Case", "System", "ops/s", "p50 ms", "p99 ms", "Errors", "Server CPU µs/op", "Generator CPU"],
    grouped.map((result) => [
      labelOf(result),
      result.system,
      formatNumber(result.opsPerSecond),
      formatNumber(result.p50Ms),
      formatNumber(result.p99Ms),
      result.errorCount.toLocaleString("en-US"),
      formatNumber(result.serverCpuMicros),
      result.generatorCpuShare === undefined
        ? "-"
        : `${Math.round(100 * result.generatorCpuShare)}%`,
    ]),
  );
}

function renderEmbedded(results: readonly EmbeddedResult[]): string {
  const labels = {
    get: "`node.get` and `map.get`, one hot key",
    put: "`node.put` and `map.set`, concurrent",
  };

  return table(
    ["Case", "Node µs/op", "Map µs/op", "Ratio"],
    results.map(({ operation, nodeMicros, mapMicros }) => [
      labels[operation],
      formatNumber(nodeMicros),
      formatNumber(mapMicros),
      formatRatio(nodeMicros / mapMicros),
    ]),
  );
}

function renderTargets({ table: cases, embedded }: Results): string {
  const rows: string[][] = [];
  const find = (label: string, system: string) =>
    cases.find((result) => labelOf(result) === label && result.system === system);

  function addMinimum(
    title: string,
    minimum: number,
    [ours, baseline]: (CaseResult | undefined)[],
  ) {
    if (ours !== undefined && baseline !== undefined) {
      const ratio = ours.opsPerSecond / baseline.opsPerSecond;
      const isMet = Number.isFinite(ratio) && ratio >= minimum && ours.errorCount === 0;
      rows.push([title, `at least ${minimum}x`, formatRatio(ratio), isMet ? "yes" : "no"]);
    }
  }

  for (const rival of ["etcd (JSON)", "etcd (gRPC)"]) {
    const pair = (label: string) => [find(label, "dnd"), find(label, rival)];
    addMinimum(`Quorum PUT throughput, relative to ${rival}`, 1, pair("PUT, quorum"));
    addMinimum(`Quorum GET throughput, relative to ${rival}`, 1.5, pair("GET, quorum"));
  }
  addMinimum("Increments of one key, relative to plain PUTs", 1, [
    find("Increment, one", "dnd"),
    find("PUT, one", "dnd"),
  ]);

  const get = embedded.find(({ operation }) => operation === "get");
  if (get !== undefined) {
    const ratio = get.nodeMicros / get.mapMicros;
    const title = "Time of `node.get`, relative to `map.get`";
    rows.push([title, "at most 2x", formatRatio(ratio), ratio <= 2 ? "yes" : "no"]);
  }
  return table(["Ratio", "Target", "Measured", "Met"], rows);
}

/** Lists every figure in which another system beats dnd, on the same workload and level. */
export function renderLosses(cases: readonly CaseResult[]): string {
  const pairs = cases
    .filter(({ system }) => system === "dnd")
    .flatMap((ours) =>
      cases
        .filter((rival) => rival !== ours && labelOf(rival) === labelOf(ours))
        .map((rival) => ({ ours, rival })),
    );

  const losses = pairs.flatMap(({ ours, rival }) => {
    const deficits = describeDeficits(ours, rival).join(", ");
    return deficits === "" ? [] : [`**${labelOf(ours)}**, against ${rival.system}: ${deficits}.`];
  });
  return pairs.length > 0 && losses.length === 0 ? "dnd lost no case in this run." : list(losses);
}

function describeDeficits(ours: CaseResult, rival: CaseResult): string[] {
  const deficits: string[] = [];
  if (ours.opsPerSecond < rival.opsPerSecond) {
    deficits.push(`${formatRatio(ours.opsPerSecond / rival.opsPerSecond)} the throughput`);
  }

  const costs = [
    ["p50Ms", "the p50 latency"],
    ["p99Ms", "the p99 latency"],
    ["serverCpuMicros", "the server CPU"],
  ] as const;
  for (const [field, name] of costs) {
    const ratio = (ours[field] ?? NaN) / (rival[field] ?? NaN);
    if (ratio > 1) {
      deficits.push(`${formatRatio(ratio)} ${name}`);
    }
  }
  return deficits;
}

function renderErrors(cases: readonly CaseResult[]): string {
  const lines = cases
    .filter(({ firstError }) => firstError !== undefined)
    .map((result) => `${result.system}, ${labelOf(result)}: ${result.firstError?.trim()}`);
  return lines.length === 0 ? "" : codeBlock(lines.join("\n"));
}

function labelOf({ workload, level }: CaseResult): string {
  return `${workload}, ${level}`;
}

function formatRatio(ratio: number): string {
  return Number.isFinite(ratio) ? `${ratio.toFixed(2)}x` : "-";
}

function section(title: string, body: string): string {
  return body === "" ? "" : `## ${title}\n\n${body}`;
}

function list(items: readonly string[]): string {
  return items.map((item) => `- ${item}`).join("\n");
}
