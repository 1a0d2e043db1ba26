// Injects one fault at a time under a fixed load, and checks that the cluster returns to normal
// before the next, whose restarts could hide what has got stuck.
// It takes --faults <names> and --nodes <count>.
import { parseArgs } from "node:util";
import {
  canDegradeLinks,
  type Cluster,
  isIsolated,
  parsePositive,
  reportSkip,
  rerunIsolated,
  runProgram,
  select,
} from "@dnd/harness";
import { createReportDirectory, NODES_OPTION, withCluster } from "../experiment.ts";
import { prepareRecoveryCheck } from "./check.ts";
import { FAULTS_UNDER_LOAD, type FaultUnderLoad } from "./faults.ts";
import { Load } from "./load.ts";

/** Longer than the client's timeout, and than gossip takes to declare a member dead. */
const FAULT_DURATION_MS = 12_000;

async function recoversFromAll(
  cluster: Cluster,
  faults: readonly FaultUnderLoad[],
): Promise<boolean> {
  await using load = new Load(cluster);
  const checkRecovery = await prepareRecoveryCheck(cluster, load);

  for (const fault of faults) {
    if (fault.needsNetwork && cluster.network === undefined) {
      reportSkip(`the ${fault.name} fault needs root on Linux, iproute2, nftables and Python`);
      continue;
    }

    console.log(`${fault.name}: ${await fault.inject(cluster, FAULT_DURATION_MS, load)}`);
    const { hasRecovered, description } = await checkRecovery();
    console.log(`${fault.name}: ${description}`);
    if (!hasRecovered) {
      return false;
    }
  }
  return true;
}

async function main(): Promise<number> {
  const { values } = parseArgs({
    options: { faults: { type: "string" }, nodes: NODES_OPTION },
  });
  const faults = select(FAULTS_UNDER_LOAD, values.faults);
  const nodeCount = parsePositive("--nodes", values.nodes);

  if (!isIsolated() && canDegradeLinks()) {
    return rerunIsolated();
  }

  const options = { nodeCount, logDirectory: createReportDirectory("recovery") };
  const hasPassed = await withCluster(options, (cluster) => recoversFromAll(cluster, faults));
  return hasPassed ? 0 : 1;
}

await runProgram(main);
