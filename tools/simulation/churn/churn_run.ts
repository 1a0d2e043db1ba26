// Days in the life of a cluster, to test the purge horizon. A random run has many requests in one
// minute. A churn run has few, so that keys stay deleted for hours, and it skips the idle time.
import { BUCKET_COUNT } from "@dnd/protocol";
import { hasValue, versionTime } from "@dnd/store/replica";
import { SimulatedCluster } from "../cluster/cluster.ts";
import { assertBecomesHealthy } from "../cluster/health.ts";
import { skipHours } from "../cluster/hours.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { assertNoIntents } from "../cluster/registers.ts";
import type { CopyMethod } from "../cluster/snapshots.ts";
import { invariant } from "../invariant_violation.ts";
import { pick, randomInt } from "../prng.ts";
import { randomClockOffsetMs } from "../random/nemesis.ts";
import { assertNoQuarantine } from "../scenarios/assertions.ts";
import { HOUR_MS, inVirtualTime, MINUTE_MS, SECOND_MS, sleep, waitUntil } from "../virtual_time.ts";
import { Clients } from "./clients.ts";
import { Outages } from "./outages.ts";

const EPISODES = 3;
const FAULTS_PER_EPISODE = 6;

/**
 * How long a healthy hour may run. Its work usually takes seconds, but a repair that finds nothing
 * to transfer delays the next one by a minute. The limit must end well before the next full hour,
 * or a horizon that lags by an hour would pass.
 */
const HOURLY_WORK_TIMEOUT_MS = 5 * MINUTE_MS;

/** A summary of a successful run. */
export interface ChurnSummary {
  hours: number;
  replacedMembers: number;
  installedSnapshots: number;
  quarantinedEntries: number;
}

/**
 * Alternates between most of a day with faults, and three healthy hours that must purge that day's
 * tombstones. Finally, it restores the whole cluster from snapshots of different moments.
 *
 * @throws {InvariantViolation} if the cluster breaks a guarantee
 */
export function churnRun(seed: number, copyMethod: CopyMethod = "keys"): Promise<ChurnSummary> {
  return inVirtualTime(seed, async () => {
    const startedAt = Date.now();
    const hasGroups = seed % 4 === 1;
    // Among five nodes without groups, no two share enough partitions for a file copy.
    const ungroupedSizes = copyMethod === "files" ? [3] : [4, 5];
    const size = pick(hasGroups ? [4, 6] : ungroupedSizes);
    const cluster = new SimulatedCluster({
      size,
      replicationFactor: 3,
      copyMethod,
      groups: hasGroups ? [..."aaabbb"] : undefined,
      clockOffsetsMs: Array.from({ length: size }, randomClockOffsetMs),
      replaceAfterMs: seed % 3 === 0 ? undefined : 3 * SECOND_MS,
    });
    if (seed % 2 === 0) {
      // Cloned machines share their host name.
      cluster.nodes.forEach((node) => (node.name = "clone"));
    }
    await cluster.startAll();
    await assertBecomesHealthy(cluster.nodes);

    const clients = new Clients(cluster);
    const outages = new Outages(cluster, {
      hasGroups,
      beforeLoss: (disk) => clients.forgiveLoss(disk),
    });
    for (let episode = 0; episode < EPISODES; episode++) {
      // The other faults seldom leave a node empty. The first episode fills the stores.
      if (copyMethod === "files" && episode > 0) {
        await outages.replaceDisk();
      }
      for (let count = 0; count < FAULTS_PER_EPISODE; count++) {
        await outages.injectFault();
        await sleep(randomInt(5 * SECOND_MS));
        await clients.sendRequests();
        await skipHours(1 + randomInt(4));
      }

      await outages.recover();
      await clients.sendRequests();
      await assertBecomesHealthy(cluster.nodes, { timeoutMs: 5 * MINUTE_MS });
      const healthyAt = Date.now();
      for (let hour = 0; hour < 3; hour++) {
        await Promise.all([passHealthyHour(cluster), clients.sendRequests()]);
      }

      await Promise.all(cluster.nodes.map((node) => assertPurgesTombstonesBefore(healthyAt, node)));
      await assertNoIntents(cluster.nodes, 10 * SECOND_MS);
      assertNoQuarantine(cluster.nodes.filter((node) => !outages.victims.has(node)));
      await clients.verify();
    }
    await restoreStaggered(cluster);
    await clients.sendRequests();
    await clients.verify();
    await cluster.close();

    return {
      hours: Math.floor((Date.now() - startedAt) / HOUR_MS),
      replacedMembers: cluster.replacedIds.size,
      installedSnapshots: cluster.installedSnapshots,
      quarantinedEntries: cluster.nodes.reduce((sum, node) => sum + node.quarantinedCount, 0),
    };
  });
}

/**
 * Copies most nodes before a repair pass, and the rest after it. The older copies then run on their
 * own, until the newer ones start and make them outdated. As documented, clients wait until the
 * end.
 */
async function restoreStaggered(cluster: SimulatedCluster): Promise<void> {
  const late = new Set([pick(cluster.nodes), pick(cluster.nodes)]);
  await sleep(10 * SECOND_MS);
  const restoreEarly = cluster.nodes.filter((node) => !late.has(node)).map((node) => node.backUp());
  await passHealthyHour(cluster);
  const restoreLate = [...late].map((node) => node.backUp());
  cluster.nodes.forEach((node) => node.crash());

  for (const restores of [restoreEarly, ...restoreLate.map((restore) => [restore])]) {
    await Promise.all(restores.map((restore) => restore()));
    await sleep(randomInt(20 * SECOND_MS));
  }
  await assertBecomesHealthy(cluster.nodes, { timeoutMs: 5 * MINUTE_MS });
}

/**
 * Skips to the next hour, and lets the nodes run until its repair passes have advanced the purge
 * horizon. How long that takes depends on the seed, so a fixed time would cut some passes short.
 */
async function passHealthyHour({ nodes }: SimulatedCluster): Promise<void> {
  await skipHours(1);
  const previousHour = (Math.floor(Date.now() / HOUR_MS) - 1) * HOUR_MS;
  const findLagging = () => nodes.find(({ map }) => map.purgeHorizon < previousHour);

  await waitUntil(() => findLagging() === undefined, {
    timeoutMs: HOURLY_WORK_TIMEOUT_MS,
    intervalMs: SECOND_MS,
  });
  const lagging = findLagging();
  invariant(lagging === undefined, `The purge horizon of ${lagging?.id} lags in a healthy hour`);
}

/** Waits for the garbage collection that follows an advance of the horizon. */
async function assertPurgesTombstonesBefore(time: number, node: SimulatedNode): Promise<void> {
  const deadline = Date.now() + HOURLY_WORK_TIMEOUT_MS;

  for (let key = await findTombstone(node, time); key; key = await findTombstone(node, time)) {
    invariant(
      Date.now() < deadline,
      `${node.id} keeps the tombstone of "${key}" after three healthy hours`,
    );
    await sleep(SECOND_MS);
  }
}

/** Returns the key of a tombstone that is no later than `upTo`, if the node has one. */
async function findTombstone({ map }: SimulatedNode, upTo: number): Promise<string | undefined> {
  for await (const page of map.reader.scanHeaderPages(0, BUCKET_COUNT)) {
    for (const header of page) {
      const deletedAt = header.receivedAt ?? header.expiresAt ?? versionTime(header.version);
      if (!hasValue(header) && deletedAt <= upTo) {
        return header.key;
      }
    }
  }
  return undefined;
}
