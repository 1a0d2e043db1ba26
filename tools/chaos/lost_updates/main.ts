// Counts the atomic updates that real processes lose during faults. CONTRIBUTING.md describes it.
import { setTimeout } from "node:timers/promises";
import { parseArgs } from "node:util";
import {
  canCreateNamespaces,
  type Cluster,
  type Fault,
  FAULTS,
  isIsolated,
  rerunIsolated,
  runProgram,
  select,
  waitUntilReady,
  waitUntilSettled,
} from "@dnd/harness";
import { createReportDirectory, withCluster } from "../experiment.ts";
import { countLosses, type Losses, sendUpdates } from "./workload.ts";

const LEVELS = ["one", "quorum"] as const;
const WARM_UP_MS = 1_000;
/** Long enough for gossip to declare a member dead. */
const FAULT_MS = 8_000;

const EXIT_GUARANTEE_BROKEN = 1;

type Row = Losses & { fault: string; w: string };

const ROLLING_RESTART: Fault = {
  name: "restart",
  needsNetwork: false,
  async inject(cluster) {
    for (const node of cluster.nodes) {
      await node.stop();
      await node.start();
      await waitUntilReady(cluster.nodes);
    }
    return "restarted every node in turn";
  },
};

/** Runs both consistency levels on separate keys, so that they meet the same fault. */
async function measure(cluster: Cluster, fault: Fault, round: number): Promise<Row[]> {
  const controller = new AbortController();
  const options = { name: `${fault.name}${round}`, signal: controller.signal };
  const workloads = LEVELS.map(async (w) => ({
    w,
    updates: await sendUpdates(cluster.nodes, { ...options, w }),
  }));

  try {
    await setTimeout(WARM_UP_MS);
    console.log(await fault.inject(cluster, FAULT_MS));
    await waitUntilSettled(cluster.nodes);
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

/** Other losses are only reported, because dnd does not promise to avoid them. */
function breaksGuarantee(row: Row): boolean {
  const mustKeepAll = row.fault === ROLLING_RESTART.name && row.w === "quorum";
  return row["refused but stored"] > 0 || (mustKeepAll && row.lost > 0);
}

async function main(): Promise<number> {
  const { values } = parseArgs({
    options: { faults: { type: "string", default: "restart,kill,partition,join" } },
  });
  const faults = select([ROLLING_RESTART, ...FAULTS], values.faults);

  if (!isIsolated() && faults.some(({ needsNetwork }) => needsNetwork)) {
    if (canCreateNamespaces()) {
      return rerunIsolated();
    }
    console.log("skipped: partitions need root on Linux with iproute2. Try --faults restart,kill");
    return 0;
  }

  const logDirectory = createReportDirectory("lost-updates");
  const rows: Row[] = [];

  await withCluster({ logDirectory }, async (cluster) => {
    for (const [round, fault] of faults.entries()) {
      for (const row of await measure(cluster, fault, round)) {
        console.log(
          `  w=${row.w}: lost ${row.lost} of ${row.acknowledged}, ${row.unknown} unknown`,
        );
        rows.push(row);
      }
    }
  }).finally(() => console.table(rows));

  return rows.some(breaksGuarantee) ? EXIT_GUARANTEE_BROKEN : 0;
}

await runProgram(main);
