// Measures the load that more nodes carry, and the cost of larger Redis collections. It runs real
// processes, on Linux. The CPU quotas of `size` need root.
//
//     npx nx run bench:scale                                             all
//     npx nx run bench:scale -- --only size --publish                    also updates the docs
//     npx nx run bench:scale -- --only size --sizes 3,12                 on a larger machine
//     npx nx run bench:scale -- --only size --from <file> --publish      publishes saved results
//     npx nx run bench:scale -- --only collections                       edits of Redis sets
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseArgs } from "node:util";
import { Cluster, parsePositive, runProgram, select } from "@dnd/harness";
import { describeEnvironment } from "../comparison/environment.ts";
import { ROOT } from "../pages.ts";
import { measureCollections } from "./collections.ts";
import { GROUP_SIZE } from "./scaling/layout.ts";
import { measureScaling, quotaOf } from "./scaling/measure.ts";
import { publish, renderReport, type ScalingReport } from "./scaling/report.ts";

await runProgram(async () => {
  const { values: flags } = parseArgs({
    options: {
      sizes: { type: "string", default: "3,6,9" },
      rounds: { type: "string", default: "3" },
      seconds: { type: "string", default: "120" },
      "warm-up": { type: "string", default: "10000" },
      "auto-batch": { type: "boolean", default: false },
      from: { type: "string" },
      only: { type: "string" },
      publish: { type: "boolean", default: false },
    },
  });

  const parseCount = (flag: string, text: string) => Math.ceil(parsePositive(flag, text));
  const settings = {
    sizes: flags.sizes.split(",").map((size) => parseCount("--sizes", size)),
    rounds: parseCount("--rounds", flags.rounds),
    seconds: parsePositive("--seconds", flags.seconds),
    warmUpCommands: parseCount("--warm-up", flags["warm-up"]),
    autoBatch: flags["auto-batch"],
  };
  if (settings.sizes.some((size) => size % GROUP_SIZE !== 0)) {
    throw new RangeError(`--sizes must be multiples of ${GROUP_SIZE}, not "${flags.sizes}"`);
  }
  const options = { flags: ["--log-level=error"] };

  /** Saves the results after each round, so that an interrupted run is not lost. */
  async function recordScaling(): Promise<ScalingReport> {
    const environment = describeEnvironment([]);
    const report: ScalingReport = {
      ...environment,
      settings,
      quota: quotaOf(settings),
      rounds: [],
    };
    const path = join(ROOT, ".reports", `scaling-${Date.now()}.json`);
    mkdirSync(dirname(path), { recursive: true });

    await using owner = new Cluster(options);
    for await (const results of measureScaling(owner, settings)) {
      report.rounds.push(results);
      writeFileSync(path, JSON.stringify(report, undefined, 2));
      console.log(`Saved round ${report.rounds.length} of ${settings.rounds} in ${path}`);
    }
    return report;
  }

  async function reportScaling(): Promise<void> {
    const report =
      flags.from === undefined
        ? await recordScaling()
        : (JSON.parse(readFileSync(flags.from, "utf8")) as ScalingReport);
    console.log(`\n${renderReport(report)}`);
    if (flags.publish) {
      await publish(report);
    }
  }

  async function reportCollections(): Promise<void> {
    await using cluster = new Cluster(options);
    await measureCollections(cluster);
  }

  const benchmarks = [
    { name: "size", run: reportScaling },
    { name: "collections", run: reportCollections },
  ];
  for (const { run } of select(benchmarks, flags.only)) {
    await run();
  }
});
