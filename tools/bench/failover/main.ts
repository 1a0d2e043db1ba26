// Measures what the failure of one node costs the clients of dnd, Redis Cluster and etcd.
// packages/docs/benchmarks.md describes the method. `--from <report.json>` shows a saved run.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import {
  canCreateNamespaces,
  canFilterPackets,
  isIsolated,
  parsePositive,
  reportSkip,
  rerunIsolated,
  runProgram,
  select,
} from "@dnd/harness";
import { describeEnvironment, withInstalledDrivers } from "../comparison/environment.ts";
import { requireOnDemand } from "../on_demand.ts";
import { ROOT } from "../pages.ts";
import { FAULTS } from "./faults.ts";
import { measureFault } from "./measure.ts";
import { publish, renderTable, type Report } from "./report.ts";
import { dndWithClient, dndWithIoredis } from "./systems/dnd.ts";
import { etcd } from "./systems/etcd.ts";
import { defaultRedis, tunedRedis } from "./systems/redis.ts";

const SYSTEMS = [dndWithClient, dndWithIoredis, defaultRedis, tunedRedis, etcd];

/** Twice the default node timeout of Redis Cluster, which gives it the time to fail over. */
const FAULT_SECONDS = 30;

function parseFlags() {
  return parseArgs({
    options: {
      only: { type: "string" },
      faults: { type: "string" },
      seconds: { type: "string", default: String(FAULT_SECONDS) },
      publish: { type: "boolean", default: false },
      from: { type: "string" },
    },
  }).values;
}

function assertPublishable(trialCount: number, faultMs: number): void {
  if (trialCount !== SYSTEMS.length * FAULTS.length || faultMs !== 1000 * FAULT_SECONDS) {
    throw new RangeError("--publish needs every system and fault, and the default --seconds");
  }
}

async function measure(flags: ReturnType<typeof parseFlags>): Promise<Report> {
  const faultMs = 1000 * parsePositive("--seconds", flags.seconds);
  const faults = select(FAULTS, flags.faults);
  const cases = withInstalledDrivers([{ drivers: select(SYSTEMS, flags.only) }]);
  const systems = cases.flatMap(({ drivers }) => drivers);
  if (flags.publish) {
    assertPublishable(systems.length * faults.length, faultMs);
  }

  const report: Report = { ...describeEnvironment(cases), faultMs, trials: [] };
  for (const client of ["ioredis", "etcd3"]) {
    const { version } = requireOnDemand(`${client}/package.json`) as { version: string };
    report.versions[client] = version;
  }

  const directory = join(ROOT, ".reports/failover", new Date().toISOString().replaceAll(":", "-"));
  const path = join(directory, "report.json");
  mkdirSync(directory, { recursive: true });
  console.log(`Results: ${path}`);

  for (const fault of faults) {
    console.log(`Measuring ${fault.name}`);
    report.trials.push(...(await measureFault(fault, systems, { faultMs, directory })));
    writeFileSync(path, JSON.stringify(report));
  }
  return report;
}

await runProgram(async () => {
  const flags = parseFlags();
  if (flags.from === undefined && !isIsolated()) {
    if (canCreateNamespaces() && canFilterPackets()) {
      return rerunIsolated();
    }
    reportSkip("this benchmark needs root on Linux, with iproute2 and nftables");
    return 0;
  }

  const report =
    flags.from === undefined
      ? await measure(flags)
      : (JSON.parse(readFileSync(flags.from, "utf8")) as Report);
  console.log(`\n${renderTable(report)}`);

  if (flags.publish) {
    assertPublishable(report.trials.length, report.faultMs);
    await publish(report);
    console.log("\nUpdated packages/docs/benchmarks.md");
  }
  return 0;
});
