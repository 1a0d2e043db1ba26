import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { Cluster, NamespaceNetwork } from "@dnd/harness";
import type { Fault } from "./faults.ts";
import { findLostKeys, isAcknowledged, sendWrites, type Write } from "./load.ts";
import type { Deployment, System } from "./systems/system.ts";

const WARM_UP_MS = 10_000;

/** What the writers of one system saw of one fault. */
export interface Trial {
  system: string;
  fault: string;
  writers: { writes: Write[]; lostKeys: string[] }[];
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

  const { victim, histories } = await strike(deployment, { fault, faultMs, network });
  await fault.end?.({ victim, network });
  await deployment.settle?.();

  const writers = await Promise.all(
    histories.map(async ({ writer, writes }) => {
      const earlyFailure = writes.find((write) => write.endedAtMs < 0 && !isAcknowledged(write));
      assert(!earlyFailure, `${system.name} failed before the fault: ${earlyFailure?.error}`);
      return { writes, lostKeys: await findLostKeys(writer, writes) };
    }),
  );

  // After an error, the program exits, which also removes the cluster and the network.
  await deployment.closeClients();
  await cluster.close();
  await network.close();
  return { system: system.label, fault: fault.label, writers };
}

/** Begins the fault under load, and returns when all writes have ended. */
async function strike(
  deployment: Deployment,
  { fault, faultMs, network }: { fault: Fault; faultMs: number; network: NamespaceNetwork },
) {
  const schedule = { faultAt: performance.now() + WARM_UP_MS, faultMs };
  const histories = deployment.writers.map(async (writer, index) => ({
    writer,
    writes: await sendWrites(writer, `writer${index}`, schedule),
  }));
  await setTimeout(WARM_UP_MS);

  const address = await deployment.findVictim();
  const victim = deployment.servers.find(({ host }) => host.address === address);
  assert(victim !== undefined, `No server has the address ${address}`);
  await fault.begin({ victim, network });

  return { victim, histories: await Promise.all(histories) };
}
