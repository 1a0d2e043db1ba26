// Bootstrap and handoff. These scenarios test the rules in rebalance/transfer.ts and
// rebalance/rebalancer.ts of @dnd/replication.
import { type Entry, partitionOf } from "@dnd/protocol";
import { createEntry } from "@dnd/store/replica";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { seedKeys } from "../cluster/growth.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { abortAfter, SECOND_MS, sleep, waitUntil } from "../virtual_time.ts";
import { assertNoStaleQuorumRead, assertReadableAfterHealing, assertReads } from "./assertions.ts";
import {
  awaitState,
  KEY,
  keyRankedFirstOn,
  put,
  rankNodes,
  rebalanceTo,
  sendReplicate,
  textEntry,
} from "./fixtures.ts";
import type { Nodes, Scenario } from "./scenario.ts";

export const REBALANCING_SCENARIOS: readonly Scenario[] = [
  {
    id: "routing-table-in-responses",
    title: "has a coordinator learn a new routing table from the responses to its own request",
    size: 3,
    async run({ network }, [coordinator, replica]) {
      network.shouldDrop = ({ name, from }) =>
        from !== coordinator.id || !["Read", "Replicate", "SyncRoutingTable"].includes(name);
      await replica.replicator.membership.setReplicationFactor(3);

      await put(coordinator, { key: KEY, w: "all" });
      const { replicationFactor } = coordinator.replicator.membership;
      invariant(replicationFactor === 3, `${coordinator.id} has used an outdated routing table`);
    },
  },
  {
    // A new replica is in sync only once it has synced with a majority of the existing ones. It
    // must also remember across a crash that it is not.
    id: "bootstrap-from-minority",
    title: "does not form a quorum from new nodes and a replica that missed a write",
    size: 3,
    async run(cluster, [first, second, outdated]) {
      cluster.network.isolate([outdated]);
      const entry = await put(first, { key: KEY, w: "quorum" });

      cluster.network.isolate([first, second]);
      const outdatedSide = [outdated, cluster.addNode(), cluster.addNode()];
      await cluster.startAll();
      await sleep(15 * SECOND_MS);
      await assertNoStaleQuorumRead(outdated, entry);

      for (const node of outdatedSide) {
        node.crash();
      }
      await cluster.startAll();
      await sleep(15 * SECOND_MS);
      await assertNoStaleQuorumRead(outdated, entry);

      await assertReadableAfterHealing(cluster, entry);
    },
  },
  {
    // A coordinator may not have heard of a new member yet, so the old replica forwards its writes.
    id: "forwarding-during-handoff",
    title: "returns a write from the new replica even if it was sent only to the old one",
    size: 1,
    async run(cluster, [oldReplica]) {
      await oldReplica.replicator.membership.setReplicationFactor(1);
      const newReplica = cluster.addNode();
      const key = keyRankedFirstOn(cluster, newReplica);
      await newReplica.start();
      // The old replica hears of the new one in the next gossip interval.
      await sleep(SECOND_MS);

      for (let attempt = 0; attempt < 50; attempt++) {
        const entry = createEntry(textEntry(key), oldReplica.map.clock.now());
        await sendReplicate(oldReplica, [entry]);
        await sleep(100);

        if (stores(oldReplica, entry)) {
          await assertReads(newReplica, entry);
        }
      }
    },
  },
  {
    // The old replicas postpone their handoff while the assigned member is down.
    id: "handoff-to-unreachable-node",
    title: "keeps a write whose partition is reassigned to an unreachable node",
    size: 4,
    async run(cluster, [newReplica, ...oldReplicas]) {
      cluster.network.isolate([newReplica]);
      await sleep(10 * SECOND_MS);
      const key = keyRankedFirstOn(cluster, newReplica);
      const entry = await put(oldReplicas[0], { key, w: "quorum" });

      // Without latency, the old replicas would all release the partition at the same instant.
      cluster.network.maxLatencyMs = 0;
      await Promise.all(
        oldReplicas.map(({ replicator }) => replicator.membership.setReplicationFactor(1)),
      );
      await sleep(10 * SECOND_MS);

      await assertReadableAfterHealing(cluster, entry);
    },
  },
  {
    // A replica releases a partition only once a majority of the assigned members have it. Leaving
    // nodes do not postpone their handoff, so nothing else protects the write.
    id: "decommission-to-unreachable-node",
    title: "keeps a write whose replicas all try to leave while their successor is unreachable",
    size: 4,
    run: (cluster, nodes) => leaveWithoutSuccessor(cluster, nodes, { isGossiped: true }),
  },
  {
    // Each replica believes that the other two stay, and are a majority of the assigned members.
    id: "decommissions-ahead-of-gossip",
    title: "keeps a write whose replicas all try to leave before they hear of each other's plans",
    size: 4,
    run: (cluster, nodes) => leaveWithoutSuccessor(cluster, nodes, { isGossiped: false }),
  },
  {
    // The heir was not draining when the session began, and deletes the entry with its partition.
    id: "push-to-releasing-replica",
    title: "keeps an entry that is handed off to a replica while that replica releases it",
    size: 3,
    async run(cluster) {
      const { network } = cluster;
      // This key is in one of the last partitions, so it arrives while the heir deletes the others.
      const key = "late88";
      await seedKeys(cluster, 100);
      const [heir, successor, previous] = rankNodes(cluster, key);

      // The successor stays in sync, because it cannot hand off.
      network.maxLatencyMs = 0;
      network.shouldDrop = ({ name, from }) => name === "GetDigests" && from === successor.id;
      await previous.replicator.membership.setReplicationFactor(1);
      await awaitState(previous, key, "draining");

      const entry = createEntry(textEntry(key), previous.map.clock.now());
      await previous.map.merge([entry]);
      network.hold(({ from, to }) => from === previous.id && to === successor.id);
      let isPushing = false;
      const deliverPush = network.hold(({ name }) => {
        isPushing ||= name === "Repair";
        return name === "Repair";
      });
      await waitUntil(() => isPushing, { timeoutMs: 2 * SECOND_MS, intervalMs: 10 });
      invariant(isPushing, `${previous.id} has not pushed the entry`);

      const leaving = Promise.allSettled([
        heir.replicator.membership.decommission(abortAfter(8 * SECOND_MS)),
      ]);
      await awaitState(heir, key, "released");
      deliverPush();
      await leaving;
      await sleep(5 * SECOND_MS);

      const isKept = cluster.nodes.some((node) => stores(node, entry));
      invariant(isKept, `No node has "${key}" any more`);
    },
  },
  {
    // A handoff must also reach a majority of the old replicas, not only the assigned members.
    id: "handoff-past-outdated-replicas",
    title: "does not form a quorum from old replicas that missed both a write and its handoff",
    size: 5,
    async run(cluster, [first, , , outdated, alsoOutdated]) {
      cluster.network.isolate([outdated, alsoOutdated]);
      const entry = await put(first, { key: keyRankedFirstOn(cluster, first), w: "quorum" });
      await rebalanceTo(first, 1);

      cluster.network.isolate([first]);
      await sleep(5 * SECOND_MS);
      await assertNoStaleQuorumRead(outdated, entry);

      await assertReadableAfterHealing(cluster, entry);
    },
  },
  {
    // A replica releases a partition only after a cycle in which no write arrived.
    id: "write-during-handoff",
    title: "keeps a write that reaches the old replica after it has synced with the new one",
    size: 4,
    async run(cluster, [newReplica, oldReplica, , unreachable]) {
      cluster.network.isolate([unreachable]);
      await oldReplica.replicator.membership.setReplicationFactor(1);
      // The old replica has now synced with the new one, and is waiting for the unreachable node.
      await sleep(SECOND_MS);

      cluster.network.isolate([oldReplica]);
      const entry = await put(oldReplica, { key: keyRankedFirstOn(cluster, newReplica), w: "one" });
      await sleep(10 * SECOND_MS);

      await assertReadableAfterHealing(cluster, entry);
    },
  },
  {
    // A partition can stop draining while the other entries of a request are being stored. The
    // response must still name it as refused.
    id: "refusal-while-draining",
    title: "does not acknowledge an entry that a draining replica has refused",
    size: 2,
    async run(cluster, [oldReplica, newReplica]) {
      const stayingKey = keyRankedFirstOn(cluster, oldReplica);
      const newEntry = (key: string) => createEntry(textEntry(key), oldReplica.map.clock.now());
      await oldReplica.replicator.membership.setReplicationFactor(1);

      let refusals = 0;
      const send = async (index: number) => {
        // With one key for all requests, a later entry could hide that an earlier one was dropped.
        const movingKey = keyRankedFirstOn(cluster, newReplica, `moving/${index}`);
        const entry = newEntry(movingKey);
        const refused = await sendReplicate(oldReplica, [entry, newEntry(stayingKey)]);

        if (refused.includes(partitionOf(movingKey))) {
          refusals += Number(!stores(oldReplica, entry));
          return true;
        }
        return oldReplica.disk.hasEverStored(movingKey, entry.version);
      };

      // The staying key makes each request wait for the disk. The requests overlap, so that one is
      // in progress even between two commits.
      const requests: Promise<boolean>[] = [];
      while (requests.length < 2_000) {
        requests.push(send(requests.length));
        await sleep(2);
      }
      const isEachStoredOrRefused = (await Promise.all(requests)).every(Boolean);
      invariant(isEachStoredOrRefused, `${oldReplica.id} acknowledged a refused entry`);
      invariant(refusals > 0, `${oldReplica.id} never refused a write`);
    },
  },
];

/** Decommissions all three replicas of a write while the only other member is unreachable. */
async function leaveWithoutSuccessor(
  cluster: SimulatedCluster,
  [successor, ...leaving]: Nodes,
  { isGossiped }: { isGossiped: boolean },
): Promise<void> {
  cluster.network.isolate([successor]);
  await sleep(10 * SECOND_MS);
  const entry = await put(leaving[0], { key: KEY, w: "quorum" });

  // Without latency, the leaving nodes would all release the partition at the same instant.
  cluster.network.maxLatencyMs = 0;
  await Promise.all(
    leaving.map(async (node) => {
      node.isLeaving = isGossiped;
      await Promise.allSettled([
        node.replicator.membership.decommission(abortAfter(10 * SECOND_MS)),
      ]);
      node.isLeaving = false;
    }),
  );
  const copies = leaving.filter((node) => stores(node, entry)).length;
  invariant(copies >= 2, `Only ${copies} of the replicas have kept the write`);

  await assertReadableAfterHealing(cluster, entry);
}

function stores({ map }: SimulatedNode, { key, version }: Entry): boolean {
  return map.entry(key)?.version === version;
}
