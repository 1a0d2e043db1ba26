// Benchmarks of a node and of a cluster. Where possible, a result is a ratio of two measurements
// from the same run, so that it is comparable across machines. packages/docs/benchmarks.md
// describes the method of the comparison with etcd and Redis.
//
//     npx nx run bench:cluster                    runs the comparison: table, ycsb and embedded
//     npx nx run bench:cluster -- --publish       also updates the benchmarks page
//     npx nx run bench:cluster -- --only table    runs one benchmark
import { Command, InvalidArgumentError, Option } from "commander";
import { measureAntiEntropy } from "./anti_entropy.ts";
import { measureBootstrap } from "./bootstrap.ts";
import { measureEmbedded } from "./comparison/embedded.ts";
import { publish } from "./comparison/report/publish.ts";
import {
  DEFAULT_SETTINGS,
  describeEnvironment,
  type Results,
} from "./comparison/report/results.ts";
import { renderResults } from "./comparison/report/tables.ts";
import { runSuite } from "./comparison/run_suite.ts";
import { SMALL_RECORD_COUNT, smallValueSuite, ycsbSuite } from "./comparison/workloads.ts";
import { measurePlacementBalance } from "./placement.ts";
import { measureReplicationLag } from "./replication_lag.ts";
import { measureRemoteReads, measureRequestOverhead } from "./requests.ts";
import { type Benchmark, runBenchmarks, selectBenchmarks } from "./runner.ts";

const flags = new Command("bench")
  .option("--only <name>", "run one benchmark")
  .option("--duration <seconds>", "per case", parsePositive, DEFAULT_SETTINGS.durationMs / 1000)
  .option("--warm-up <seconds>", "per case", parsePositive, DEFAULT_SETTINGS.warmUpMs / 1000)
  .option("--records <count>", "in the YCSB data set", parsePositive, DEFAULT_SETTINGS.recordCount)
  .addOption(new Option("--publish", "update the benchmarks page").conflicts("only"))
  .parse()
  .opts<{ only?: string; duration: number; warmUp: number; records: number; publish?: true }>();

const timing = { warmUpMs: flags.warmUp * 1000, durationMs: flags.duration * 1000 };
const recordCount = Math.ceil(flags.records);
const results: Results = { table: [], ycsb: [], embedded: [] };

/** The benchmarks of the default run, by the name that `--only` takes. */
const COMPARISON: Record<string, Benchmark> = {
  async table(directory) {
    const suite = smallValueSuite(Math.min(recordCount, SMALL_RECORD_COUNT));
    results.table = await runSuite(suite, { directory, ...timing });
  },
  async ycsb(directory) {
    results.ycsb = await runSuite(ycsbSuite(recordCount), { directory, ...timing });
  },
  async embedded(directory) {
    results.embedded = await measureEmbedded({ directory, ...timing });
  },
};

/** These run only when `--only` names them. They have fixed sizes, and print their own results. */
const INTERNALS: Record<string, Benchmark> = {
  request: measureRequestOverhead,
  remote: measureRemoteReads,
  "replication-lag": measureReplicationLag,
  bootstrap: measureBootstrap,
  "anti-entropy": measureAntiEntropy,
  placement: measurePlacementBalance,
};

const environment = flags.publish ? describeEnvironment() : undefined;
const available = flags.only === undefined ? COMPARISON : { ...COMPARISON, ...INTERNALS };
await runBenchmarks(selectBenchmarks(available, flags.only));
console.log(`\n${renderResults(results)}`);

if (environment !== undefined) {
  await publish({ ...environment, settings: { ...timing, recordCount }, ...results });
  console.log("\nUpdated benchmarks.md, benchmarks.svg and benchmarks.json in packages/docs");
}

function parsePositive(text: string): number {
  const value = Number(text);
  if (!Number.isFinite(value) || value <= 0) {
    throw new InvalidArgumentError("Expected a positive number.");
  }
  return value;
}
