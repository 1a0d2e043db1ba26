// Benchmarks of the operations whose cost grows with the store, on real processes. Each reports its
// duration, and the peak memory and the longest event-loop stall of every node. Linux only.
//
//     npx nx run bench:scale                                   all, with 5 million keys
//     npx nx run bench:scale -- --keys 200000 --only repair    some of them
//     npx nx run bench:scale -- --only size                    what grows with the cluster instead
//     npx nx run bench:scale -- --only size --sizes 12 --checkout ../old    another built checkout
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { Cluster, parsePositive, runProgram, select } from "@dnd/harness";
import { measureClusterSize } from "./cluster_size.ts";
import { measureQuarantine } from "./quarantine.ts";
import { measureRepair } from "./repair.ts";

await runProgram(async () => {
  const { keys, sizes, only, checkout } = parseArgs({
    options: {
      keys: { type: "string", default: "5000000" },
      sizes: { type: "string", default: "3,12,30" },
      only: { type: "string" },
      checkout: { type: "string" },
    },
  }).values;
  const keyCount = Math.ceil(parsePositive("--keys", keys));
  const nodeCounts = sizes
    .split(",")
    .map((size) => Math.ceil(parsePositive("--sizes", size)))
    .sort((a, b) => a - b);
  const server =
    checkout === undefined ? {} : { bin: resolve(checkout, "packages/server/bin/dnd.js") };

  const benchmarks = [
    { name: "repair", measure: (cluster: Cluster) => measureRepair(cluster, keyCount) },
    { name: "quarantine", measure: (cluster: Cluster) => measureQuarantine(cluster, keyCount) },
    { name: "size", measure: (cluster: Cluster) => measureClusterSize(cluster, nodeCounts) },
  ];
  for (const { measure } of select(benchmarks, only)) {
    await using cluster = new Cluster({ ...server, flags: ["--log-level=error"] });
    await measure(cluster);
  }
});
