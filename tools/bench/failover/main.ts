// Measures what the failure of one node costs the clients of dnd, Redis Cluster and etcd.
// tools/bench/README.md describes the method.
//
//     --only dnd,etcd        any of dnd, dnd-ioredis, dnd-ioredis-tuned, redis, redis-tuned, etcd,
//                            dnd-transactions, etcd-transactions
//     --faults hang,dead     any of kill, hang, dead, cut, stutter, loss
//     --seconds 12           how long each fault lasts
//     --trials 3             of each system and fault
//     --from <report.json>   shows a saved run, instead of measuring
//     --publish              also updates the chart, and after a whole run the table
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
import { publishChart, publishTable, renderTable, type Report } from "./report.ts";
import {
  dndWithClient,
  dndWithIoredis,
  dndWithTransactions,
  dndWithTunedIoredis,
} from "./systems/dnd.ts";
import { etcd, etcdWithTransactions } from "./systems/etcd.ts";
import { defaultRedis, tunedRedis } from "./systems/redis.ts";

const SYSTEMS = [
  dndWithClient,
  dndWithIoredis,
  dndWithTunedIoredis,
  defaultRedis,
  tunedRedis,
  etcd,
  dndWithTransactions,
  etcdWithTransactions,
];

/** Longer than the default timeout of `@dnd/client`, so that no call can simply wait it out. */
const FAULT_SECONDS = 12;

const TRIALS_PER_ROW = 3;

function parseFlags() {
  return parseArgs({
    options: {
      only: { type: "string" },
      faults: { type: "string" },
      seconds: { type: "string", default: String(FAULT_SECONDS) },
      trials: { type: "string", default: String(TRIALS_PER_ROW) },
      publish: { type: "boolean", default: false },
      from: { type: "string" },
    },
  }).values;
}

function assertPublishable(faultMs: number): void {
  if (faultMs !== 1000 * FAULT_SECONDS) {
    throw new RangeError("--publish needs the default --seconds");
  }
}

async function measure(flags: ReturnType<typeof parseFlags>): Promise<Report> {
  const faultMs = 1000 * parsePositive("--seconds", flags.seconds);
  const rounds = parsePositive("--trials", flags.trials);
  const faults = select(FAULTS, flags.faults);
  const cases = withInstalledDrivers([{ drivers: select(SYSTEMS, flags.only) }]);
  const systems = cases.flatMap(({ drivers }) => drivers);
  if (flags.publish) {
    assertPublishable(faultMs);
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

  // Alternating the systems spreads any drift of the machine over all of them.
  for (let round = 1; round <= rounds; round++) {
    for (const fault of faults) {
      for (const system of systems) {
        console.log(`Trial ${round}: ${fault.name}, ${system.name}`);
        const logDirectory = join(directory, fault.name, system.name, String(round));
        report.trials.push(await measureFault(fault, system, { faultMs, logDirectory }));
        writeFileSync(path, JSON.stringify(report));
      }
    }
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
    assertPublishable(report.faultMs);
    publishChart(report);
    if (report.trials.length === SYSTEMS.length * FAULTS.length * TRIALS_PER_ROW) {
      await publishTable(report);
    }
    console.log("\nPublished. Check the summary in packages/docs/benchmarks.md");
  }
  return 0;
});
