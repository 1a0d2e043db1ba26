// Records transactions, and operations at the default level and at `quorum`, on real processes
// under faults. Checks that they are strictly serializable, except on the keys that have had a
// degraded write.
// It takes --nodes <count>, --rounds <count>, --faults <names> and --mutant <part of a name>.
// The operations are plain HTTP requests and calls of @dnd/client. With --redis-cluster, they all
// go to the Redis Cluster port instead.
// --skip-recovery checks only the history, for a machine that is too busy to judge latencies.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { parseArgs } from "node:util";
import {
  canDegradeLinks,
  type Cluster,
  isIsolated,
  parsePositive,
  rerunIsolated,
  reportSkip,
  runProgram,
  select,
  shuffle,
  waitUntilReady,
} from "@dnd/harness";
import { createReportDirectory, NODES_OPTION, withCluster } from "../experiment.ts";
import { mutantExecArgv } from "../mutant.ts";
import { prepareRecoveryCheck, type Recovery } from "../recovery/check.ts";
import { FAULTS_UNDER_LOAD, type FaultUnderLoad } from "../recovery/faults.ts";
import { Load } from "../recovery/load.ts";
import { ALL_STREAMS } from "../recovery/streams.ts";
import { History } from "./history.ts";
import { checkHistory, isGoInstalled, prepareChecker } from "./porcupine.ts";
import { sendToClusterPort, waitForClusterPorts } from "./redis_requests.ts";
import { sendRedisTransaction } from "./redis_transactions.ts";
import { report, reportHistory } from "./report.ts";
import { Workload } from "./workload.ts";

/** On a slow machine a fault lasts longer, so that each client still has time for many requests. */
const FAULT_DURATION_IN_LATENCIES = 40;
const MIN_FAULT_DURATION_MS = 4000;
const MAX_FAULT_DURATION_MS = 8000;
const FAULT_INTERVAL_MS = 500;

interface Options {
  nodeCount: number;
  rounds: number;
  faults: readonly FaultUnderLoad[];
  execArgv: string[];
  redisCluster: boolean;
  skipsRecovery: boolean;
}

function parseOptions(): Options {
  const { values } = parseArgs({
    options: {
      nodes: NODES_OPTION,
      rounds: { type: "string", default: "2" },
      faults: { type: "string" },
      mutant: { type: "string" },
      "redis-cluster": { type: "boolean", default: false },
      "skip-recovery": { type: "boolean", default: false },
    },
  });

  return {
    nodeCount: parsePositive("--nodes", values.nodes),
    rounds: parsePositive("--rounds", values.rounds),
    faults: select(FAULTS_UNDER_LOAD, values.faults),
    execArgv: values.mutant === undefined ? [] : mutantExecArgv(values.mutant),
    redisCluster: values["redis-cluster"],
    skipsRecovery: values["skip-recovery"],
  };
}

function faultDurationMs({ averageLatencyMs }: Workload): number {
  const scaledMs = FAULT_DURATION_IN_LATENCIES * averageLatencyMs;
  return Math.min(Math.max(scaledMs, MIN_FAULT_DURATION_MS), MAX_FAULT_DURATION_MS);
}

/** Injects each fault once per round, in random order. Logs times on the history's clock. */
async function injectFaults(
  cluster: Cluster,
  { rounds, faults, workload, load }: Options & { workload: Workload; load: Load },
): Promise<void> {
  const seconds = () => (performance.now() / 1000).toFixed(1);

  for (let round = 0; round < rounds; round++) {
    for (const fault of shuffle(faults)) {
      if (fault.needsNetwork && cluster.network === undefined) {
        reportSkip(`the ${fault.name} fault needs root on Linux, iproute2, nftables and Python`);
        continue;
      }

      await setTimeout(FAULT_INTERVAL_MS);
      const start = seconds();
      await skewClocks(cluster);
      const description = await fault.inject(cluster, faultDurationMs(workload), load);
      console.log(`${start}-${seconds()} s: ${description}`);
    }
  }
}

/** Sets the clocks up to a second apart. */
async function skewClocks({ nodes }: Cluster): Promise<void> {
  await Promise.all(nodes.map((node) => node.stepClock(Math.floor(Math.random() * 1_000))));
}

/** The faults overlap with the repair of their predecessors, so recovery is checked at the end. */
async function record(
  cluster: Cluster,
  options: Options & { history: History },
): Promise<Recovery | undefined> {
  const { skipsRecovery, faults } = options;
  const needsLoad = !skipsRecovery || faults.some(({ name }) => name === "surge");
  await using load = new Load(cluster, needsLoad ? ALL_STREAMS : []);
  const checkRecovery = skipsRecovery ? undefined : await prepareRecoveryCheck(cluster, load);

  await using workload = new Workload(cluster, options.history, {
    usesClient: !options.redisCluster,
  });
  await workload.runDuring(async () => {
    await injectFaults(cluster, { ...options, workload, load });
    await waitUntilReady(cluster.nodes);
    if (options.redisCluster) {
      await waitForClusterPorts(cluster.nodes);
    }
  });

  await Promise.all(cluster.nodes.map((node) => node.stepClock(0)));
  return await checkRecovery?.();
}

async function main(): Promise<number> {
  const options = parseOptions();

  if (!isGoInstalled()) {
    reportSkip("the linearizability check needs Go (https://go.dev/doc/install)");
    return 0;
  }

  if (!isIsolated()) {
    prepareChecker();

    if (canDegradeLinks()) {
      return rerunIsolated();
    }
  }

  const logDirectory = createReportDirectory("linearizability");
  const historyFile = join(logDirectory, "history.ndjson");
  const history = options.redisCluster
    ? new History(sendToClusterPort, sendRedisTransaction)
    : new History();

  let recovery: Recovery | undefined;
  try {
    const { nodeCount, execArgv, redisCluster } = options;
    const clusterOptions = {
      nodeCount,
      logDirectory,
      flags: ["--profile=local"],
      execArgv,
      redisCluster,
    };
    recovery = await withCluster(clusterOptions, (cluster) =>
      record(cluster, { ...options, history }),
    );
  } finally {
    writeFileSync(historyFile, history.toNdjson());
  }

  const verdict = checkHistory(historyFile);
  return recovery === undefined
    ? reportHistory(history.operations, verdict)
    : report(history.operations, verdict, recovery);
}

await runProgram(main);
