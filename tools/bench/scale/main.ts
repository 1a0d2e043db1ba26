// Measures what bench:service does not: the quarantine of a large store, and a cluster that grows
// to many nodes. It runs real processes. Linux only.
//
//     npx nx run bench:scale                                                both
//     npx nx run bench:scale -- --only quarantine --keys 200000             a smaller store
//     npx nx run bench:scale -- --only size --sizes 12 --checkout ../old    another built checkout
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { Cluster, parsePositive, runProgram, select } from "@dnd/harness";
import { measureClusterSize } from "./cluster_size.ts";
import { measureQuarantine } from "./quarantine.ts";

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
    { name: "quarantine", measure: (cluster: Cluster) => measureQuarantine(cluster, keyCount) },
    { name: "size", measure: (cluster: Cluster) => measureClusterSize(cluster, nodeCounts) },
  ];
  for (const { measure } of select(benchmarks, only)) {
    await using cluster = new Cluster({ ...server, flags: ["--log-level=error"] });
    await measure(cluster);
  }
});
