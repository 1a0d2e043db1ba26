import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { Cluster, NamespaceNetwork } from "@dnd/harness";
import type { Fault } from "./faults.ts";
import { findLostKeys, isAcknowledged, sendWrites, type Write } from "./load.ts";
import type { Deployment, System } from "./systems/system.ts";

const WARM_UP_MS = 10_000;

/** So that a system's reaction to the fault does not compete with the others' for the cores. */
const STAGGER_MS = 3000;

/** What the writers of one system saw of one fault. */
export interface Trial {
  system: string;
  fault: string;
  writers: { writes: Write[]; lostKeys: string[] }[];
}

/**
 * Strikes a new cluster of each system. They run side by side, because a trial is mostly waiting.
 * Starting up and reading back do take CPU time, so neither overlaps with any system's writes.
 */
export async function measureFault(
  fault: Fault,
  systems: readonly System[],
  { faultMs, directory }: { faultMs: number; directory: string },
): Promise<Trial[]> {
  const network = await NamespaceNetwork.create();

  const deployed = await Promise.all(
    systems.map(async (system) => {
      const logDirectory = join(directory, fault.name, system.name);
      mkdirSync(logDirectory, { recursive: true });
      const cluster = new Cluster({ network, logDirectory, redisCluster: true });
      return { system, cluster, deployment: await system.deploy(cluster, network) };
    }),
  );

  const struck = await Promise.all(
    deployed.map(async (each, index) => {
      await setTimeout(index * STAGGER_MS);
      return { ...each, ...(await strike(each.deployment, { fault, faultMs, network })) };
    }),
  );

  const trials = await Promise.all(
    struck.map(async ({ system, deployment, victim, histories }) => {
      await fault.end?.({ victim, network });
      await deployment.settle?.();

      const writers = histories.map(async ({ writer, writes }) => {
        const earlyFailure = writes.find((write) => write.endedAtMs < 0 && !isAcknowledged(write));
        assert(!earlyFailure, `${system.name} failed before the fault: ${earlyFailure?.error}`);
        return { writes, lostKeys: await findLostKeys(writer, writes) };
      });
      return { system: system.label, fault: fault.label, writers: await Promise.all(writers) };
    }),
  );

  // After an error, the program exits, which also removes the clusters and the network.
  for (const { deployment, cluster } of deployed) {
    await deployment.closeClients();
    await cluster.close();
  }
  await network.close();
  return trials;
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
