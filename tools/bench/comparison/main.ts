// Compares dnd with etcd and Redis, on Linux. tools/bench/README.md describes the method.
//
//     npx nx run bench:comparison                        runs all cases
//     npx nx run bench:comparison -- --publish           also updates the page
//     npx nx run bench:comparison -- --only put,get      runs some cases; also with --publish
import { parseArgs } from "node:util";
import { parsePositive, runProgram, select } from "@dnd/harness";
import { ROOT } from "../pages.ts";
import { CASES } from "./cases.ts";
import { describeEnvironment, withInstalledDrivers } from "./environment.ts";
import { DEFAULT_SETTINGS, measureCases } from "./measure.ts";
import { publish } from "./report/publish.ts";
import { renderReport } from "./report/tables.ts";

await runProgram(async () => {
  const { values: flags } = parseArgs({
    options: {
      only: { type: "string" },
      duration: { type: "string", default: String(DEFAULT_SETTINGS.seconds) },
      "warm-up": { type: "string", default: String(DEFAULT_SETTINGS.warmUpSeconds) },
      rounds: { type: "string", default: String(DEFAULT_SETTINGS.rounds) },
      publish: { type: "boolean", default: false },
    },
  });

  // wrk takes whole seconds.
  const settings = {
    seconds: Math.ceil(parsePositive("--duration", flags.duration)),
    warmUpSeconds: Math.ceil(parsePositive("--warm-up", flags["warm-up"])),
    rounds: Math.ceil(parsePositive("--rounds", flags.rounds)),
  };

  const selected = select(CASES, flags.only);
  const cases = withInstalledDrivers(selected);
  const isComplete = cases.every(
    ({ drivers }, index) => drivers.length === selected[index]?.drivers.length,
  );
  if (flags.publish && !isComplete) {
    throw new RangeError("--publish needs every program on the PATH");
  }

  const environment = describeEnvironment(cases);
  const results = await measureCases(cases, settings);
  const report = { ...environment, settings, results };
  console.log(`\n${renderReport(report)}`);

  if (flags.publish) {
    await publish(report, ROOT);
    console.log("\nUpdated README.md and comparison/results.{svg,json} in tools/bench");
  }
});
