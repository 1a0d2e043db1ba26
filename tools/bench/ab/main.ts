// Compares what requests cost in several builds of dnd, on Linux. measure.ts has the method.
import { existsSync } from "node:fs";
import { parseArgs } from "node:util";
import { buildCommit, parsePositive, runProgram, select } from "@dnd/harness";
import { CASES } from "./cases.ts";
import { type Build, measureBuilds } from "./measure.ts";
import { renderReport } from "./report.ts";

const USAGE = `npx nx run bench:ab -- HEAD~1 . --only put,get

Each argument is a commit, or the directory of a built checkout. Flags for Node.js may follow it
after commas: .,--single-threaded-gc. Judge such flags by the CPU time with V8's threads.
The ratios are relative to the first build. The cases share their clusters, and run in order.

--only <list>     any of ${CASES.map(({ name }) => name).join(",")}
--keys 10000      sessions of 1 kB; 200000 make a store above 128 MiB, which reads differently
--concurrency 64  requests in flight
--rounds 1        each has new clusters; more of them lower the error
--turns 150       of each build, for each case and round, after half as many to warm up`;

await runProgram(async () => {
  const { values: flags, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      only: { type: "string" },
      keys: { type: "string", default: "10000" },
      concurrency: { type: "string", default: "64" },
      rounds: { type: "string", default: "1" },
      turns: { type: "string", default: "150" },
      help: { type: "boolean" },
    },
  });
  const [baselineName, ...otherNames] = positionals;
  if (flags.help === true || baselineName === undefined) {
    throw new RangeError(USAGE);
  }

  const parseCount = (flag: Exclude<keyof typeof flags, "only" | "help">) =>
    Math.ceil(parsePositive(`--${flag}`, flags[flag]));
  const settings = {
    cases: select(CASES, flags.only),
    keyCount: parseCount("keys"),
    concurrency: parseCount("concurrency"),
    rounds: parseCount("rounds"),
    turns: parseCount("turns"),
  };

  const baseline = prepareBuild(baselineName);
  const control = { ...baseline, name: `${baselineName} again` };
  const results = await measureBuilds(
    [baseline, control, ...otherNames.map(prepareBuild)],
    settings,
  );
  console.log(`\n${renderReport(results)}`);
});

function prepareBuild(name: string): Build {
  const [source = "", ...execArgv] = name.split(",");
  return { name, execArgv, checkout: existsSync(source) ? source : buildCommit(source) };
}
