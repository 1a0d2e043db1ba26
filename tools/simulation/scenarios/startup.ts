// Nodes that start or restart. Such a node may have missed writes, and it cannot tell whether the
// peers that it does not hear from are down or only unreachable.
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { invariant } from "../invariant_violation.ts";
import { SECOND_MS, sleep } from "../virtual_time.ts";
import { assertNoStaleQuorumRead, assertNotReportedAbsent, assertReads } from "./assertions.ts";
import { KEY, keyRankedFirstOn, put, rankNodes, rebalanceTo } from "./fixtures.ts";
import type { Scenario } from "./scenario.ts";

export const STARTUP_SCENARIOS: readonly Scenario[] = [
  {
    id: "lagging-first-replica",
    title:
      "returns a write that the first replica missed, immediately after the first replica restarts",
    size: 4,
    async run(cluster) {
      const [first, coordinator] = rankNodes(cluster, KEY);
      await rebalanceTo(coordinator, 3);

      await first.stop();
      const entry = await put(coordinator, { key: KEY, w: "quorum" });
      await first.start();

      await Promise.all(cluster.nodes.map((node) => assertReads(node, entry, "prefer-quorum")));
    },
  },
  {
    // At the level `one`, a node that has caught up is ready, and gets reads that it answers alone.
    id: "isolated-restart",
    title: "does not take a restarted node for caught up while it is looking for its peers",
    size: 3,
    async run(cluster, [restarted]) {
      // The node considers its peers down from the start, so no session delays its first cycle.
      cluster.network.isolate([restarted]);
      await sleep(5 * SECOND_MS);
      await restarted.stop();

      await restarted.start();
      await sleep(5 * SECOND_MS);
      invariant(!restarted.replicator.status.hasCaughtUp, `${restarted.id} has caught up alone`);
    },
  },
  {
    // A live peer that has not responded yet may already be in sync for the partition.
    id: "silent-live-peers",
    title: "does not initialize a partition while RPCs to live peers are being lost",
    size: 3,
    async run(cluster, [isolated, coordinator]) {
      const { routingTable } = isolated.replicator.membership;
      cluster.network.isolate([isolated]);
      await restartWithoutPlacements(cluster);
      // The isolated node knows the replication factor, but not that its peers have the partitions.
      await isolated.replicator.membership.join({ ...routingTable, registrations: [] });
      await sleep(15 * SECOND_MS);

      const key = keyRankedFirstOn(cluster, isolated);
      await put(coordinator, { key, w: "quorum" });

      // Gossip gets through again, but RPCs do not.
      cluster.network.heal();
      cluster.network.lossRate = 1;
      await sleep(10 * SECOND_MS);
      const issues = await isolated.replicator.status.issues();
      invariant(issues.length > 0, `${isolated.id} does not report that it is waiting for peers`);

      cluster.network.heal();
      await assertNotReportedAbsent(isolated, { key });
    },
  },
  {
    // Only the side with a majority of the members may initialize a partition. A majority of the
    // preference list would not do, because a decommission changes that list on one side only.
    id: "split-brain-at-initialization",
    title: "initializes a partition on only one side of a network partition",
    size: 5,
    async run(cluster) {
      const [first, second, leaving, coordinator] = rankNodes(cluster, KEY);
      await restartWithoutPlacements(cluster);
      cluster.network.isolate([first, second]);
      await sleep(15 * SECOND_MS);

      leaving.isLeaving = true;
      void leaving.replicator.membership.decommission();
      await sleep(5 * SECOND_MS);

      const entry = await put(coordinator, { key: KEY, w: "quorum" });
      await assertNoStaleQuorumRead(first, entry);
    },
  },
];

/** Afterwards the members know each other, but no partition has a replica. */
async function restartWithoutPlacements(cluster: SimulatedCluster): Promise<void> {
  for (const node of cluster.nodes) {
    node.crash();
    node.savedPlacement = undefined;
  }
  await cluster.startAll();
}
