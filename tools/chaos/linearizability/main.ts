// Records quorum operations on real processes under faults, and checks that they are linearizable.
// It takes --rounds <count>, --faults <names> and --mutant <part of a name>.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { parseArgs } from "node:util";
import {
  canCreateNamespaces,
  type Cluster,
  EXIT_NO_VERDICT,
  type Fault,
  FAULTS,
  isIsolated,
  parsePositive,
  rerunIsolated,
  runProgram,
  select,
  shuffle,
  waitUntilReady,
} from "@dnd/harness";
import { createReportDirectory, withCluster } from "../experiment.ts";
import { mutantExecArgv } from "../mutant.ts";
import { History, type Operation } from "./history.ts";
import { checkHistory, isGoInstalled, prepareChecker, type Verdict } from "./porcupine.ts";
import { OPERATION_TYPES, OUTCOMES } from "./requests.ts";
import { Workload } from "./workload.ts";

/** On a slow machine a fault lasts longer, so that each client still has time for many requests. */
const FAULT_DURATION_IN_LATENCIES = 40;
const MIN_FAULT_DURATION_MS = 4000;
const MAX_FAULT_DURATION_MS = 8000;
const FAULT_INTERVAL_MS = 500;
/** A history of failures is trivially linearizable, so each type of operation must succeed. */
const MIN_SUCCESSES_PER_TYPE = 10;

const EXIT_VIOLATION = 1;

interface Options {
  rounds: number;
  faults: readonly Fault[];
  execArgv: string[];
}

function parseOptions(): Options {
  const { values } = parseArgs({
    options: {
      rounds: { type: "string", default: "2" },
      faults: { type: "string" },
      mutant: { type: "string" },
    },
  });

  return {
    rounds: parsePositive("--rounds", values.rounds),
    faults: select(FAULTS, values.faults),
    execArgv: values.mutant === undefined ? [] : mutantExecArgv(values.mutant),
  };
}

function faultDurationMs({ averageLatencyMs }: Workload): number {
  const scaledMs = FAULT_DURATION_IN_LATENCIES * averageLatencyMs;
  return Math.min(Math.max(scaledMs, MIN_FAULT_DURATION_MS), MAX_FAULT_DURATION_MS);
}

/** Injects each fault once per round, in random order. Logs times on the history's clock. */
async function injectFaults(
  cluster: Cluster,
  { rounds, faults, workload }: Options & { workload: Workload },
): Promise<void> {
  const seconds = () => (performance.now() / 1000).toFixed(1);

  for (let round = 0; round < rounds; round++) {
    for (const fault of shuffle(faults)) {
      if (fault.needsNetwork && cluster.network === undefined) {
        console.log(`skipped: the ${fault.name} fault needs root on Linux, with iproute2`);
        continue;
      }

      await setTimeout(FAULT_INTERVAL_MS);
      const start = seconds();
      await skewClocks(cluster);
      const description = await fault.inject(cluster, faultDurationMs(workload));
      console.log(`${start}-${seconds()} s: ${description}`);
    }
  }
}

/** Sets the clocks up to a second apart. */
async function skewClocks({ nodes }: Cluster): Promise<void> {
  await Promise.all(nodes.map((node) => node.stepClock(Math.floor(Math.random() * 1_000))));
}

async function record(cluster: Cluster, options: Options & { history: History }) {
  const workload = new Workload(cluster, options.history);
  const stop = new AbortController();
  const clients = workload.run(stop.signal);

  try {
    await injectFaults(cluster, { ...options, workload });
    await waitUntilReady(cluster.nodes);
  } finally {
    stop.abort();
    await clients;
  }

  await workload.readAllKeys();
}

/** Prints the result and returns the exit code. */
function report(operations: readonly Operation[], verdict: Verdict): number {
  const count = (type: string, outcome: string) =>
    operations.filter((other) => other.type === type && other.outcome === outcome).length;
  const row = (type: string) =>
    Object.fromEntries(OUTCOMES.map((outcome) => [outcome, count(type, outcome)]));
  console.table(Object.fromEntries(OPERATION_TYPES.map((type) => [type, row(type)])));

  const { keys, violations, undecided } = verdict;
  if (violations.length > 0) {
    for (const { key, timeline } of violations) {
      console.log(`${key}: ${timeline}`);
    }

    console.log(`NOT linearizable: violations on ${violations.length} of ${keys} keys`);
    return EXIT_VIOLATION;
  }

  if (undecided.length > 0) {
    console.log(`Inconclusive: Porcupine timed out on ${undecided.join(", ")}`);
    return EXIT_NO_VERDICT;
  }

  if (OPERATION_TYPES.some((type) => count(type, "ok") < MIN_SUCCESSES_PER_TYPE)) {
    console.log("Inconclusive: too few operations succeeded. Check the logs, or raise --rounds");
    return EXIT_NO_VERDICT;
  }

  console.log(`Linearizable: ${operations.length} operations on ${keys} keys`);
  return 0;
}

async function main(): Promise<number> {
  const options = parseOptions();

  if (!isGoInstalled()) {
    console.log("skipped: the linearizability check needs Go (https://go.dev/doc/install)");
    return 0;
  }

  if (!isIsolated()) {
    prepareChecker();

    if (canCreateNamespaces()) {
      return rerunIsolated();
    }
  }

  const logDirectory = createReportDirectory("linearizability");
  const historyFile = join(logDirectory, "history.ndjson");
  const history = new History();

  try {
    const clusterOptions = { logDirectory, flags: ["--profile=local"], execArgv: options.execArgv };
    await withCluster(clusterOptions, (cluster) => record(cluster, { ...options, history }));
  } finally {
    writeFileSync(historyFile, history.toNdjson());
  }

  return report(history.operations, checkHistory(historyFile));
}

await runProgram(main);
