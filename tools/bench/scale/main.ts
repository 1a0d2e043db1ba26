// Benchmarks of the operations whose cost grows with the store, on real processes. Each reports its
// duration, and the peak memory and the longest event-loop stall of every node. Linux only.
//
//     npx nx run bench:scale                                   all, with 5 million keys
//     npx nx run bench:scale -- --keys 200000 --only repair    some of BENCHMARKS
//     npx nx run bench:scale -- --only size                    what grows with the cluster instead
import { parseArgs } from "node:util";
import { Cluster, parsePositive, runProgram, select } from "@dnd/harness";
import { measureClusterSize } from "./cluster_size.ts";
import { measureQuarantine } from "./quarantine.ts";
import { measureRepair } from "./repair.ts";

const BENCHMARKS = [
  { name: "repair", measure: measureRepair },
  { name: "quarantine", measure: measureQuarantine },
  { name: "size", measure: measureClusterSize },
];

await runProgram(async () => {
  const { keys, only } = parseArgs({
    options: { keys: { type: "string", default: "5000000" }, only: { type: "string" } },
  }).values;
  const keyCount = Math.ceil(parsePositive("--keys", keys));

  for (const { measure } of select(BENCHMARKS, only)) {
    await using cluster = new Cluster({ flags: ["--log-level=error"] });
    await measure(cluster, keyCount);
  }
});
