// Measures what bench:service does not: the load that more nodes carry, the quarantine of a large
// store, and a cluster with millions of tombstones. It runs real processes, on Linux. The CPU
// quotas of `size` need root.
//
//     npx nx run bench:scale                                             all
//     npx nx run bench:scale -- --only size --publish                    also updates the docs
//     npx nx run bench:scale -- --only size --sizes 3,12 --p50-ms 10     on a larger machine
//     npx nx run bench:scale -- --only quarantine --keys 200000          a smaller store
//     npx nx run bench:scale -- --only tombstones --tombstones 200000    fewer tombstones
//     npx nx run bench:scale -- --only purge                             a restart during a purge
//     npx nx run bench:scale -- --only collections                       edits of Redis sets
import { parseArgs } from "node:util";
import { Cluster, parsePositive, runProgram, select } from "@dnd/harness";
import { describeEnvironment } from "../comparison/environment.ts";
import { measureCollections } from "./collections.ts";
import { measureQuarantine } from "./quarantine.ts";
import { measureScaling } from "./scaling/measure.ts";
import { publish, renderReport } from "./scaling/report.ts";
import { measurePurge, measureTombstones } from "./tombstones.ts";

await runProgram(async () => {
  const { values: flags } = parseArgs({
    options: {
      keys: { type: "string", default: "5000000" },
      sizes: { type: "string", default: "3,6,9" },
      rounds: { type: "string", default: "2" },
      "p50-ms": { type: "string", default: "100" },
      "p99-ms": { type: "string", default: "2000" },
      tombstones: { type: "string", default: "2000000" },
      only: { type: "string" },
      publish: { type: "boolean", default: false },
    },
  });

  const parseCount = (flag: string, text: string) => Math.ceil(parsePositive(flag, text));
  const keyCount = parseCount("--keys", flags.keys);
  const tombstoneCount = parseCount("--tombstones", flags.tombstones);
  const settings = {
    sizes: flags.sizes.split(",").map((size) => parseCount("--sizes", size)),
    rounds: parseCount("--rounds", flags.rounds),
    p50Ms: parsePositive("--p50-ms", flags["p50-ms"]),
    p99Ms: parsePositive("--p99-ms", flags["p99-ms"]),
  };
  const options = { flags: ["--log-level=error"] };

  async function reportScaling(): Promise<void> {
    const environment = describeEnvironment([]);
    const report = { ...environment, settings, results: await measureScaling(options, settings) };
    console.log(`\n${renderReport(report)}`);
    if (flags.publish) {
      await publish(report);
    }
  }

  async function onNewCluster(measure: (cluster: Cluster) => Promise<void>): Promise<void> {
    await using cluster = new Cluster(options);
    await measure(cluster);
  }

  const benchmarks = [
    { name: "size", run: reportScaling },
    {
      name: "quarantine",
      run: () => onNewCluster((cluster) => measureQuarantine(cluster, keyCount)),
    },
    {
      name: "tombstones",
      run: () => onNewCluster((cluster) => measureTombstones(cluster, tombstoneCount)),
    },
    { name: "purge", run: () => onNewCluster((cluster) => measurePurge(cluster, tombstoneCount)) },
    { name: "collections", run: () => onNewCluster(measureCollections) },
  ];
  for (const { run } of select(benchmarks, flags.only)) {
    await run();
  }
});
