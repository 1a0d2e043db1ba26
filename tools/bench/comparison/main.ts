// Compares dnd with etcd and Redis. packages/docs/benchmarks.md describes the method.
//
//     npx nx run bench:comparison                    runs table, ycsb and embedded
//     npx nx run bench:comparison -- --publish       also updates the benchmarks page
//     npx nx run bench:comparison -- --only table    runs some of the benchmarks
import { parseArgs } from "node:util";
import { parsePositive, runProgram, select } from "@dnd/harness";
import { measureEmbedded } from "./embedded.ts";
import { publish } from "./report/publish.ts";
import { DEFAULT_SETTINGS, describeEnvironment, type Results } from "./report/results.ts";
import { renderResults } from "./report/tables.ts";
import { runSuite } from "./run_suite.ts";
import { SMALL_RECORD_COUNT, smallValueSuite, ycsbSuite } from "./workloads.ts";

const BENCHMARKS = [{ name: "table" }, { name: "ycsb" }, { name: "embedded" }] as const;

await runProgram(async () => {
  const { values: flags } = parseArgs({
    options: {
      only: { type: "string" },
      duration: { type: "string", default: String(DEFAULT_SETTINGS.durationMs / 1000) },
      "warm-up": { type: "string", default: String(DEFAULT_SETTINGS.warmUpMs / 1000) },
      records: { type: "string", default: String(DEFAULT_SETTINGS.recordCount) },
      publish: { type: "boolean", default: false },
    },
  });
  if (flags.publish && flags.only !== undefined) {
    throw new RangeError("--publish needs all benchmarks, and cannot be combined with --only");
  }

  const timing = {
    warmUpMs: 1000 * parsePositive("--warm-up", flags["warm-up"]),
    durationMs: 1000 * parsePositive("--duration", flags.duration),
  };
  const recordCount = Math.ceil(parsePositive("--records", flags.records));
  const suites = {
    table: smallValueSuite(Math.min(recordCount, SMALL_RECORD_COUNT)),
    ycsb: ycsbSuite(recordCount),
  };

  const environment = describeEnvironment();
  const results: Results = { table: [], ycsb: [], embedded: [] };
  for (const { name } of select(BENCHMARKS, flags.only)) {
    if (name === "embedded") {
      results.embedded = await measureEmbedded(timing);
    } else {
      results[name] = await runSuite(suites[name], timing);
    }
  }
  console.log(`\n${renderResults(results)}`);

  if (flags.publish) {
    await publish({ ...environment, settings: { ...timing, recordCount }, ...results });
    console.log("\nUpdated benchmarks.md, benchmarks.svg and benchmarks.json in packages/docs");
  }
});
