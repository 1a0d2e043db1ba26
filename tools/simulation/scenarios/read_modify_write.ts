// Read-modify-writes at the level `one`, which a primary replica applies.
import type { Change } from "@dnd/replication";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { invariant } from "../invariant_violation.ts";
import { abortAfter, HOUR_MS, SECOND_MS, sleep } from "../virtual_time.ts";
import { assertStored } from "./assertions.ts";
import { KEY, keyWithPrimary, put, rankNodes, rebalanceTo, textEntry } from "./fixtures.ts";
import type { Scenario } from "./scenario.ts";

const increment: Change<number> = (current) => {
  const count = Number(Buffer.from(current?.value ?? "0")) + 1;
  return { next: { value: Buffer.from(String(count)) }, result: count };
};

export const READ_MODIFY_WRITE_SCENARIOS: readonly Scenario[] = [
  {
    id: "conditional-write-visibility",
    title: "stores a conditional write on the coordinator's replica before acknowledging it",
    size: 3,
    async run(cluster, [first]) {
      await put(first, { key: KEY, w: "all" });

      for (const coordinator of cluster.nodes) {
        await coordinator.replicator.write(textEntry(KEY, coordinator.id), { ifMatch: "*" });
        assertStored([coordinator], { key: KEY, value: coordinator.id });
      }
    },
  },
  {
    // The coordinator cannot know that the first replica will pass the operation on.
    id: "update-past-stale-primary",
    title: "applies an increment to a write that only a stale first replica has received",
    size: 4,
    replicationFactor: 3,
    async run(cluster) {
      const [stale, , , coordinator] = rankNodes(cluster, KEY);
      await coordinator.replicator.write({ key: KEY, value: Buffer.from("1") }, { w: "all" });

      cluster.network.shouldDrop = ({ name }) => name === "GetDigests";
      await stale.stop();
      await stale.start();
      await sleep(SECOND_MS);
      await stale.map.set(KEY, 100);

      const { entry } = await coordinator.replicator.increment({ key: KEY, by: 1 });
      const count = Buffer.from(entry.value ?? []).toString();
      invariant(count === "101", `An increment of 100 returned ${count}`);
    },
  },
  {
    id: "touch-after-missed-delete",
    title: "keeps a delete that the primary missed before it applied a touch",
    size: 3,
    async run(cluster) {
      const [primary, coordinator] = rankNodes(cluster, KEY);
      await put(coordinator, { key: KEY, w: "all" });

      cluster.network.isolate([primary]);
      await coordinator.replicator.write({ key: KEY }, { w: "quorum" });
      await primary.replicator.touch(KEY);

      await assertDeletedAfterHealing(cluster);
    },
  },
  {
    id: "late-create-after-seen-delete",
    title: "keeps a delete when an abandoned create executes on a primary that has seen it",
    size: 3,
    async run(cluster) {
      await deleteAfterAbandonedCreate(cluster, { isPrimaryIsolated: false });
      await assertDeletedAfterHealing(cluster);
    },
  },
  {
    id: "late-create-after-missed-delete",
    title: "keeps a delete when an abandoned create executes on a primary that has missed it",
    size: 3,
    async run(cluster) {
      await deleteAfterAbandonedCreate(cluster, { isPrimaryIsolated: true });
      await assertDeletedAfterHealing(cluster);
    },
  },
  {
    id: "touches-with-clock-skew",
    title: "applies concurrent touches of a large value from a coordinator whose clock is behind",
    size: 2,
    clockOffsetsMs: [HOUR_MS, 0],
    async run(cluster, [primary, coordinator]) {
      const key = keyWithPrimary(cluster, primary);
      await rebalanceTo(primary, 1);
      await primary.replicator.write({ key, value: new Uint8Array(1_000_000) });

      // Each result contains the value, so the results do not fit into one response.
      await Promise.all(Array.from({ length: 12 }, () => coordinator.replicator.touch(key)));
    },
  },
  {
    id: "competing-changes",
    title: "applies each change function of competing nodes once, and lets a distant node win too",
    size: 3,
    async run(cluster) {
      const [primary, near, distant] = rankNodes(cluster, KEY);
      cluster.network.maxLatencyMs = 2;
      const counts: number[] = [];
      let isFinished = false;
      const busyClients = [primary, near].map(async ({ replicator }) => {
        while (!isFinished) {
          counts.push(await replicator.modify(KEY, increment));
        }
      });

      // Each attempt of the distant node takes as long as several of the others.
      const delay = () =>
        cluster.network.hold(({ name, from }) => name === "Modify" && from === distant.id);
      let release = delay();
      const timer = setInterval(() => {
        release();
        release = delay();
      }, 100);
      try {
        counts.push(await distant.replicator.modify(KEY, increment));
      } finally {
        isFinished = true;
        clearInterval(timer);
        await Promise.all(busyClients);
      }

      const isExact = counts.sort((a, b) => a - b).every((count, index) => count === index + 1);
      invariant(isExact, `The increments returned ${counts.join(", ")}`);
    },
  },
  {
    id: "abandoned-change",
    title: "keeps a delete when an abandoned change function has shared its batch with another",
    size: 3,
    async run(cluster) {
      const [, coordinator] = rankNodes(cluster, KEY);
      const { replicator } = coordinator;
      const release = cluster.network.hold(({ name }) => name === "Modify");
      const abandoned = replicator.modify(KEY, increment, { signal: abortAfter(SECOND_MS) });
      const patient = replicator.modify(KEY, () => ({ result: undefined }));

      await Promise.allSettled([abandoned]);
      await replicator.write({ key: KEY }, { w: "all" });
      release();
      await patient;
      await assertDeletedAfterHealing(cluster);
    },
  },
];

/** A client gives up on a conditional create and deletes the key. Then the create executes. */
async function deleteAfterAbandonedCreate(
  cluster: SimulatedCluster,
  { isPrimaryIsolated }: { isPrimaryIsolated: boolean },
): Promise<void> {
  const [primary, coordinator] = rankNodes(cluster, KEY);

  // The request times out after 5 s, and executes 3 s later.
  cluster.network.executionDelayMs = (name) => (name === "Modify" ? 8 * SECOND_MS : undefined);
  await Promise.allSettled([put(coordinator, { key: KEY, ifNoneMatch: "*" })]);

  if (isPrimaryIsolated) {
    cluster.network.isolate([primary]);
  }
  await coordinator.replicator.write({ key: KEY }, { w: "quorum" });
  await sleep(5 * SECOND_MS);
}

async function assertDeletedAfterHealing(cluster: SimulatedCluster): Promise<void> {
  cluster.network.heal();
  await sleep(20 * SECOND_MS);
  assertStored(cluster.nodes, { key: KEY, value: undefined });
}
