import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { Cluster, eventually, NamespaceNetwork } from "@dnd/harness";
import { audit, type Finding } from "./audit.ts";
import { type Cost, costOf } from "./cost.ts";
import type { Fault } from "./faults.ts";
import { isAcknowledged, type Operation, runWorker, TRANSACTION_WORKERS, WORKERS } from "./load.ts";
import type { Deployment, System } from "./systems/system.ts";

const WARM_UP_MS = 4000;

/** The load outlasts the fault, because the return of a node can delay calls and undo writes. */
const RECOVERY_MS = 3000;

/** What the workers of one system saw of one fault. */
export interface Trial extends Cost {
  system: string;
  fault: string;
  findings: Finding[];
}

/** Strikes a new cluster of a system. */
export async function measureFault(
  fault: Fault,
  system: System,
  { faultMs, logDirectory }: { faultMs: number; logDirectory: string },
): Promise<Trial> {
  mkdirSync(logDirectory, { recursive: true });
  const network = await NamespaceNetwork.create();
  const cluster = new Cluster({ network, logDirectory, redisCluster: true });
  const deployment = await system.deploy(cluster, network);

  // A server's first script can be so slow that a tuned client resends it, even without a fault.
  for (const store of deployment.stores) {
    await eventually(() => store.compareAndSet("first-call", 0));
  }

  const operations = system.runsTransactions === true ? TRANSACTION_WORKERS : WORKERS;
  const workers = await strike(deployment, operations, { fault, faultMs, network });
  const calls = workers.map(({ history }) => history.flatMap((series) => series.calls));
  const earlyFailure = calls.flat().find((call) => call.endedAtMs < 0 && !isAcknowledged(call));
  assert(!earlyFailure, `${system.name} failed before the fault: ${JSON.stringify(earlyFailure)}`);

  await deployment.settle?.();
  const findings = await Promise.all(workers.map(({ store, history }) => audit(store, history)));

  // After an error, the program exits, which also removes the cluster and the network.
  await deployment.closeClients();
  await cluster.close();
  await network.close();
  return { system: system.label, fault: fault.label, ...costOf(calls), findings: findings.flat() };
}

/** Injects the fault under load, and returns when all calls have ended. */
async function strike(
  deployment: Deployment,
  operations: readonly Operation[],
  { fault, faultMs, network }: { fault: Fault; faultMs: number; network: NamespaceNetwork },
) {
  const stopping = new AbortController();
  const schedule = { faultAt: performance.now() + WARM_UP_MS, signal: stopping.signal };
  const workers = deployment.stores.flatMap((store, storeIndex) =>
    operations.map(async (operation, index) => {
      const name = `${operation}-${storeIndex}-${index}`;
      return { store, history: await runWorker(store, { name, operation }, schedule) };
    }),
  );

  async function injectFault(): Promise<void> {
    await setTimeout(WARM_UP_MS);
    const address = await deployment.findVictim();
    const victim = deployment.servers.find(({ host }) => host.address === address);
    assert(victim !== undefined, `No server has the address ${address}`);

    await fault.inject({ victim, network, durationMs: faultMs });
    await setTimeout(RECOVERY_MS);
    stopping.abort();
  }

  const [histories] = await Promise.all([Promise.all(workers), injectFault()]);
  return histories;
}
