// Benchmarks of the operations whose cost grows with the store, on real processes. Each reports its
// duration, and the peak memory and the longest event-loop stall of every node. Linux only.
//
//     npx nx run bench:scale                                   all, with 5 million keys
//     npx nx run bench:scale -- --keys 200000 --only repair    one of BENCHMARKS
import process from "node:process";
import { parseArgs } from "node:util";
import { type Benchmark, runBenchmarks, selectBenchmarks } from "../runner.ts";
import { type DataSet, prepareDataSet } from "./data_set.ts";
import { measureBootstrap, measureDecommission, measureQuarantine } from "./membership.ts";
import { measurePlacementStall } from "./placement.ts";
import { measureRepair } from "./repair.ts";
import { measureExport, measureStartup } from "./single_node.ts";

const { keys, only } = parseArgs({
  options: { keys: { type: "string", default: "5000000" }, only: { type: "string" } },
}).values;

const keyCount = Number(keys);
if (!Number.isSafeInteger(keyCount) || keyCount < 1) {
  console.error(`Cannot use --keys ${keys}: it must be a positive integer`);
  process.exit(2);
}

let dataSet: DataSet | undefined;

function withDataSet(measure: (directory: string, dataSet: DataSet) => Promise<void>): Benchmark {
  return async (directory) => {
    dataSet ??= await prepareDataSet(keyCount);
    await measure(directory, dataSet);
  };
}

/** The benchmarks by the name that `--only` takes. */
const BENCHMARKS: Record<string, Benchmark> = {
  placement: measurePlacementStall,
  repair: withDataSet(measureRepair),
  startup: withDataSet(measureStartup),
  export: withDataSet(measureExport),
  bootstrap: withDataSet(measureBootstrap),
  decommission: withDataSet(measureDecommission),
  quarantine: withDataSet(measureQuarantine),
};

await runBenchmarks(selectBenchmarks(BENCHMARKS, only));
