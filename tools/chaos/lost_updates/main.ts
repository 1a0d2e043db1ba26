// Counts the atomic updates that real processes lose during faults. CONTRIBUTING.md describes it.
import { mkdirSync } from "node:fs";
import { resolve } from "node:path";
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import { parseArgs } from "node:util";
import { waitUntilBalanced } from "../availability/reports.ts";
import { type Fault, FAULTS } from "../faults.ts";
import { canCreateNamespaces, isIsolated, NamespaceNetwork, rerunIsolated } from "../network.ts";
import { ProcessCluster } from "../process_cluster.ts";
import { countLosses, type Losses, sendUpdates } from "./workload.ts";

const NODE_COUNT = 5;
const LEVELS = ["one", "quorum"] as const;
const WARM_UP_MS = 1_000;
/** Long enough for gossip to declare a member dead. */
const FAULT_MS = 8_000;

const EXIT_GUARANTEE_BROKEN = 1;
const EXIT_NO_VERDICT = 2;

type Row = Losses & { fault: string; w: string };

const ROLLING_RESTART: Fault = {
  name: "restart",
  needsNetwork: false,
  async inject(cluster) {
    for (const node of cluster.nodes) {
      await node.stop();
      await node.start();
      await cluster.waitUntilReady();
    }
    return "restarted every node in turn";
  },
};

/** Runs both consistency levels on separate keys, so that they meet the same fault. */
async function measure(cluster: ProcessCluster, fault: Fault, round: number): Promise<Row[]> {
  const controller = new AbortController();
  const options = { name: `${fault.name}${round}`, signal: controller.signal };
  const workloads = LEVELS.map(async (w) => ({
    w,
    updates: await sendUpdates(cluster.nodes, { ...options, w }),
  }));

  try {
    await setTimeout(WARM_UP_MS);
    console.log(await fault.inject(cluster, FAULT_MS));
    await cluster.waitUntilReady();
    await waitUntilBalanced(cluster.nodes);
  } finally {
    controller.abort();
  }

  const [reader] = cluster.nodes;
  const rows: Row[] = [];
  for (const { w, updates } of await Promise.all(workloads)) {
    if (reader !== undefined) {
      rows.push({ fault: fault.name, w, ...(await countLosses(reader, updates)) });
    }
  }
  return rows;
}

function findFault(name: string): Fault {
  const faults = [ROLLING_RESTART, ...FAULTS];
  const fault = faults.find((candidate) => candidate.name === name);
  if (fault === undefined) {
    const choices = faults.map((candidate) => candidate.name).join(", ");
    throw new RangeError(`Unknown fault "${name}": choose from ${choices}`);
  }
  return fault;
}

/** Other losses are only reported, because dnd does not promise to avoid them. */
function breaksGuarantee(row: Row): boolean {
  const mustKeepAll = row.fault === ROLLING_RESTART.name && row.w === "quorum";
  return row["refused but stored"] > 0 || (mustKeepAll && row.lost > 0);
}

async function main(): Promise<number> {
  const { values } = parseArgs({
    options: { faults: { type: "string", default: "restart,kill,partition,join" } },
  });
  const faults = values.faults.split(",").map(findFault);

  if (!isIsolated() && faults.some(({ needsNetwork }) => needsNetwork)) {
    if (canCreateNamespaces()) {
      return rerunIsolated();
    }
    console.log("skipped: partitions need root on Linux with iproute2. Try --faults restart,kill");
    return 0;
  }

  const timestamp = new Date().toISOString().replaceAll(":", "-");
  const logDirectory = resolve(".reports", "lost-updates", timestamp);
  mkdirSync(logDirectory, { recursive: true });
  console.log(`Starting ${NODE_COUNT} nodes. Logs: ${logDirectory}`);

  const network = isIsolated() ? await NamespaceNetwork.create() : undefined;
  const cluster = new ProcessCluster({ logDirectory, network });
  const rows: Row[] = [];

  try {
    await cluster.start(NODE_COUNT);
    await waitUntilBalanced(cluster.nodes);
    for (const [round, fault] of faults.entries()) {
      for (const row of await measure(cluster, fault, round)) {
        console.log(
          `  w=${row.w}: lost ${row.lost} of ${row.acknowledged}, ${row.unknown} unknown`,
        );
        rows.push(row);
      }
    }
  } finally {
    console.table(rows);
    await cluster.close();
    await network?.close();
  }

  return rows.some(breaksGuarantee) ? EXIT_GUARANTEE_BROKEN : 0;
}

// Exit explicitly, so that the exit handlers kill the nodes. A paused node would otherwise remain.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) {
  process.on(signal, () => process.exit(EXIT_NO_VERDICT));
}

try {
  process.exitCode = await main();
} catch (error) {
  console.error(error instanceof RangeError ? error.message : error);
  process.exitCode = EXIT_NO_VERDICT;
}
