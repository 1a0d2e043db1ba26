// Records quorum operations on real processes under faults, and checks that they are linearizable.
// CONTRIBUTING.md describes the options.
import { mkdirSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import { parseArgs } from "node:util";
import { type Fault, FAULTS } from "../faults.ts";
import { mutantExecArgv } from "../mutant.ts";
import { canCreateNamespaces, isIsolated, NamespaceNetwork, rerunIsolated } from "../network.ts";
import { ProcessCluster } from "../process_cluster.ts";
import { shuffle } from "../random.ts";
import { History, type Operation } from "./history.ts";
import { checkHistory, isGoInstalled, prepareChecker, type Verdict } from "./porcupine.ts";
import { Workload } from "./workload.ts";

const INITIAL_NODES = 5;
/** On a slow machine a fault lasts longer, so that each client still has time for many requests. */
const FAULT_DURATION_IN_LATENCIES = 40;
const MIN_FAULT_DURATION_MS = 5000;
const MAX_FAULT_DURATION_MS = 15_000;
const FAULT_INTERVAL_MS = 1000;
/** A history of failures is trivially linearizable, so each type of operation must succeed. */
const MIN_SUCCESSES_PER_TYPE = 10;

const EXIT_VIOLATION = 1;
const EXIT_NO_VERDICT = 2;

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

  const rounds = Number(values.rounds);
  if (!Number.isInteger(rounds) || rounds < 1) {
    throw new RangeError(`--rounds must be a positive integer, not "${values.rounds}"`);
  }

  return {
    rounds,
    faults: values.faults?.split(",").map(findFault) ?? FAULTS,
    execArgv: values.mutant === undefined ? [] : mutantExecArgv(values.mutant),
  };
}

function findFault(name: string): Fault {
  const fault = FAULTS.find((candidate) => candidate.name === name);
  if (fault === undefined) {
    const names = FAULTS.map((candidate) => candidate.name).join(", ");
    throw new RangeError(`Unknown fault "${name}": choose from ${names}`);
  }

  return fault;
}

function faultDurationMs({ averageLatencyMs }: Workload): number {
  const scaledMs = FAULT_DURATION_IN_LATENCIES * averageLatencyMs;
  return Math.min(Math.max(scaledMs, MIN_FAULT_DURATION_MS), MAX_FAULT_DURATION_MS);
}

/** Injects each fault once per round, in random order. Logs times on the history's clock. */
async function injectFaults(
  cluster: ProcessCluster,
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
      const description = await fault.inject(cluster, faultDurationMs(workload));
      console.log(`${start}-${seconds()} s: ${description}`);
    }
  }
}

async function record(cluster: ProcessCluster, options: Options & { history: History }) {
  const workload = new Workload(cluster, options.history);
  const stop = new AbortController();
  const clients = workload.run(stop.signal);

  try {
    await injectFaults(cluster, { ...options, workload });
    await cluster.waitUntilReady();
  } finally {
    stop.abort();
    await clients;
  }

  await workload.readAllKeys();
}

/** Prints the result and returns the exit code. */
function report(operations: readonly Operation[], verdict: Verdict): number {
  const noOutcomes = () => ({ ok: 0, "not-applied": 0, partial: 0, unknown: 0 });
  const counts = { get: noOutcomes(), put: noOutcomes(), delete: noOutcomes() };
  for (const { type, outcome } of operations) {
    counts[type][outcome]++;
  }
  console.table(counts);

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

  if (Object.values(counts).some(({ ok }) => ok < MIN_SUCCESSES_PER_TYPE)) {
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

  const timestamp = new Date().toISOString().replaceAll(":", "-");
  const logDirectory = resolve(".reports", "linearizability", timestamp);
  const historyFile = join(logDirectory, "history.ndjson");
  mkdirSync(logDirectory, { recursive: true });
  console.log(`Starting ${INITIAL_NODES} nodes. History and logs: ${logDirectory}`);

  const history = new History();
  const network = isIsolated() ? await NamespaceNetwork.create() : undefined;
  const flags = ["--profile=local"];
  const cluster = new ProcessCluster({ logDirectory, network, flags, execArgv: options.execArgv });

  try {
    await cluster.start(INITIAL_NODES);
    await record(cluster, { ...options, history });
  } finally {
    writeFileSync(historyFile, history.toNdjson());
    await cluster.close();
    await network?.close();
  }

  return report(history.operations, checkHistory(historyFile));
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
