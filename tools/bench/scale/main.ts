// Measures what bench:service does not: the quarantine of a large store, a cluster that grows to
// many nodes, and one with millions of tombstones. It runs real processes. Linux only.
//
//     npx nx run bench:scale                                                all
//     npx nx run bench:scale -- --only quarantine --keys 200000             a smaller store
//     npx nx run bench:scale -- --only size --sizes 12 --checkout ../old    another built checkout
//     npx nx run bench:scale -- --only tombstones --tombstones 200000       fewer tombstones
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { Cluster, parsePositive, runProgram, select } from "@dnd/harness";
import { measureClusterSize } from "./cluster_size.ts";
import { measureQuarantine } from "./quarantine.ts";
import { measureTombstones } from "./tombstones.ts";

await runProgram(async () => {
  const { keys, sizes, tombstones, only, checkout } = parseArgs({
    options: {
      keys: { type: "string", default: "5000000" },
      sizes: { type: "string", default: "3,12,30" },
      tombstones: { type: "string", default: "2000000" },
      only: { type: "string" },
      checkout: { type: "string" },
    },
  }).values;
  const keyCount = Math.ceil(parsePositive("--keys", keys));
  const tombstoneCount = Math.ceil(parsePositive("--tombstones", tombstones));
  const nodeCounts = sizes
    .split(",")
    .map((size) => Math.ceil(parsePositive("--sizes", size)))
    .sort((a, b) => a - b);
  const server =
    checkout === undefined ? {} : { bin: resolve(checkout, "packages/server/bin/dnd.js") };

  const benchmarks = [
    { name: "quarantine", measure: (cluster: Cluster) => measureQuarantine(cluster, keyCount) },
    { name: "size", measure: (cluster: Cluster) => measureClusterSize(cluster, nodeCounts) },
    {
      name: "tombstones",
      measure: (cluster: Cluster) => measureTombstones(cluster, tombstoneCount),
    },
  ];
  for (const { measure } of select(benchmarks, only)) {
    await using cluster = new Cluster({ ...server, flags: ["--log-level=error"] });
    await measure(cluster);
  }
});
