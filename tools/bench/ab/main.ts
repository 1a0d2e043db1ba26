// Compares what requests cost in several builds of dnd, on Linux. measure.ts has the method.
import { existsSync } from "node:fs";
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { buildCommit, parsePositive, runProgram, select } from "@dnd/harness";
import { CASES } from "./cases.ts";
import { type Build, prepareDataSet } from "./contenders.ts";
import { measureBuilds } from "./measure.ts";
import { renderReport } from "./report.ts";

const USAGE = `npx nx run bench:ab -- HEAD~1 . --only put,get

Each argument is a commit, or the directory of a built checkout. Flags for Node.js may follow it
after commas: .,--single-threaded-gc. Judge such flags by the CPU time with V8's threads.
The argument etcd adds that store to the cases mix and redis-*. The first build, which should be the
oldest, fills the stores, and the ratios are relative to it. The cases share their clusters.

--only <list>     any of ${CASES.map(({ name }) => name).join(",")}
--keys 10000      sessions of 1 kB; 200000 make a store above 128 MiB, which reads differently
--data-dir <dir>  keeps the filled stores for later runs
--concurrency 64  requests in flight
--clusters 2      of each build, at once
--rounds 1        each has new clusters; more of them lower the error
--turns 150       of each cluster, for each case and round, after half as many to warm up`;

await runProgram(async () => {
  const { values: flags, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      only: { type: "string" },
      keys: { type: "string", default: "10000" },
      concurrency: { type: "string", default: "64" },
      "data-dir": { type: "string" },
      clusters: { type: "string", default: "2" },
      rounds: { type: "string", default: "1" },
      turns: { type: "string", default: "150" },
      help: { type: "boolean" },
    },
  });
  const parseCount = (flag: Exclude<keyof typeof flags, "only" | "help" | "data-dir">) =>
    Math.ceil(parsePositive(`--${flag}`, flags[flag]));
  const keyCount = parseCount("keys");
  await using temporary = await mkdtempDisposable(join(tmpdir(), "dnd-ab-"));
  const settings = {
    cases: select(CASES, flags.only),
    dataSet: { directory: join(flags["data-dir"] ?? temporary.path, `${keyCount}`), keyCount },
    concurrency: parseCount("concurrency"),
    clusters: parseCount("clusters"),
    rounds: parseCount("rounds"),
    turns: parseCount("turns"),
  };

  const builds = flags.help === true ? [] : positionals.map(prepareBuild);
  const [baseline] = builds;
  if (baseline?.system !== "dnd") {
    throw new RangeError(USAGE);
  }

  await prepareDataSet(baseline, settings.dataSet);
  console.log(`\n${renderReport(await measureBuilds(builds, settings))}`);
});

function prepareBuild(name: string): Build {
  if (name === "etcd") {
    return { system: "etcd", name };
  }

  const [source = "", ...execArgv] = name.split(",");
  const checkout = existsSync(source) ? source : buildCommit(source);
  return { system: "dnd", name, execArgv, checkout };
}
