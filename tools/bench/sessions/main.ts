// Measures dnd as a session store, on Linux. packages/docs/benchmarks.md describes the method.
import { join } from "node:path";
import { parseArgs } from "node:util";
import { median, parsePositive, runProgram } from "@dnd/harness";
import { joinBlocks, table } from "@dnd/reference/markdown";
import { describeEnvironment } from "../comparison/environment.ts";
import { formatRange } from "../comparison/report/figures.ts";
import { renderConditions } from "../comparison/report/tables.ts";
import { formatNumber, replaceResults, ROOT } from "../pages.ts";
import { measureSessions, type Row, type Trial } from "./measure.ts";

const HEADER = [
  "In flight",
  "Slack",
  "Page views a second",
  "Range",
  "p50 ms",
  "p99 ms",
  "CPU ms",
  "Commits",
];

await runProgram(async () => {
  const { values: flags } = parseArgs({
    options: {
      slack: { type: "string", default: "1m" },
      duration: { type: "string", default: "5" },
      "warm-up": { type: "string", default: "40" },
      rounds: { type: "string", default: "5" },
      publish: { type: "boolean", default: false },
    },
  });
  const settings = {
    seconds: parsePositive("--duration", flags.duration),
    warmUpSeconds: parsePositive("--warm-up", flags["warm-up"]),
    rounds: Math.ceil(parsePositive("--rounds", flags.rounds)),
  };

  const environment = describeEnvironment([]);
  const rows = await measureSessions(flags.slack, settings);
  const markdown = joinBlocks([
    renderConditions({ ...environment, settings }, "cluster"),
    "Each figure is the median of the rounds. CPU time and commits are per page view, " +
      "for all nodes together.",
    table(HEADER, rows.map(renderRow)),
  ]);
  console.log(`\n${markdown}`);

  if (flags.publish) {
    await replaceResults(join(ROOT, "packages/docs/benchmarks.md"), "sessions", markdown);
    console.log("\nUpdated packages/docs/benchmarks.md");
  }
});

function renderRow({ concurrency, slack, trials }: Row): string[] {
  const valuesOf = (figure: keyof Trial) => trials.map((trial) => trial[figure]);
  const figures = ["p50Ms", "p99Ms", "cpuMs", "commits"] as const;

  return [
    String(concurrency),
    slack,
    formatNumber(median(valuesOf("opsPerSecond"))),
    formatRange(valuesOf("opsPerSecond")),
    ...figures.map((figure) => formatNumber(median(valuesOf(figure)))),
  ];
}
