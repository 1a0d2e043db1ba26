// Nodes that join and soon stop again. These scenarios test the rules in rebalance/withdrawal.ts of
// @dnd/replication, and the postponed handoffs that cover for a newcomer that has crashed.
import { createEntry } from "@dnd/store/replica";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { abortAfter, SECOND_MS, sleep, waitUntil } from "../virtual_time.ts";
import { assertHealth, assertNoStaleQuorumRead, assertReads } from "./assertions.ts";
import { Dataset } from "./dataset.ts";
import {
  awaitState,
  keysStoredOnlyOn,
  keyRankedFirstOn,
  put,
  sendReplicate,
  textEntry,
} from "./fixtures.ts";
import type { Scenario } from "./scenario.ts";

export const WITHDRAWAL_SCENARIOS: readonly Scenario[] = [
  {
    id: "short-lived-newcomers",
    title: "stays healthy when several nodes join, accept a write and shut down",
    size: 3,
    replicationFactor: 3,
    async run(cluster, [coordinator]) {
      const dataset = new Dataset();
      await dataset.assertUpdates(coordinator);

      for (const join of [joinWithoutBootstrap, joinWithoutHandoff, joinWithoutBootstrap]) {
        const newcomer = await join(cluster);
        // This stands for a plain write that has reached no other replica.
        const entry = createEntry(
          textEntry(keyRankedFirstOn(cluster, newcomer)),
          newcomer.map.clock.now(),
        );
        await newcomer.map.merge([entry]);

        cluster.network.heal();
        invariant(await cluster.shutDown(newcomer), `${newcomer.id} did not leave the cluster`);
        await assertReads(coordinator, entry);
        await dataset.assertUpdates(coordinator);
        await dataset.assertRecovers(cluster.nodes);
      }
    },
  },
  {
    // Members that have announced their shutdown do not count towards the majority.
    id: "stopped-newcomers",
    title: "replaces as many stopped newcomers as it has permanent nodes",
    size: 3,
    replicationFactor: 3,
    replaceAfterMs: 60 * SECOND_MS,
    async run(cluster, permanent) {
      const dataset = new Dataset();

      for (let count = 0; count < permanent.length; count++) {
        const newcomer = cluster.addNode();
        await newcomer.start();
        await sleep(20 * SECOND_MS);
        await dataset.assertUpdates(newcomer);
        invariant(!(await cluster.shutDown(newcomer)), `${newcomer.id} took over no partition`);
      }

      await dataset.assertUpdates(permanent[0]);
      await sleep(30 * SECOND_MS);
      await dataset.assertRecovers(permanent);
    },
  },
  {
    // A node that cannot hand its writes off stays a member, so that they are not lost.
    id: "withdrawal-without-peers",
    title: "keeps a stopping newcomer as a member if its RPCs are dropped",
    size: 3,
    replicationFactor: 3,
    async run(cluster) {
      const newcomer = await joinWithoutBootstrap(cluster);
      cluster.network.shouldDrop = ({ from }) => from === newcomer.id;
      await put(newcomer, { key: keyRankedFirstOn(cluster, newcomer) });

      const { replicator } = newcomer;
      invariant(!(await cluster.shutDown(newcomer)), `${newcomer.id} left with the only copy`);
      const isRegistered = replicator.membership.routingTable.registrations.some(
        ({ memberId, partitions }) => memberId === newcomer.id && partitions.some(Boolean),
      );
      invariant(isRegistered, `${newcomer.id} gave up partitions that no peer has confirmed`);
    },
  },
  {
    // The peers confirm that they are in sync, which does not mean that they have the write.
    id: "withdrawal-without-push",
    title: "keeps a stopping newcomer as a member if its peers respond, but its push fails",
    size: 3,
    replicationFactor: 2,
    async run(cluster, [replica]) {
      // The sessions with the members that do not replicate the key succeed.
      const newcomer = await joinWithoutBootstrap(cluster);
      const [key = ""] = keysStoredOnlyOn(cluster, [newcomer, replica]);
      await newcomer.map.set(key, "only copy");
      cluster.network.shouldDrop = ({ name }) => name === "Repair";

      invariant(!(await cluster.shutDown(newcomer)), `${newcomer.id} left with the only copy`);
    },
  },
  {
    id: "sloppy-write-during-withdrawal",
    title: "does not use a newcomer as a fallback once it has begun to push its writes",
    size: 3,
    replicationFactor: 3,
    async run(cluster, permanent) {
      const newcomer = await joinWithoutBootstrap(cluster);
      const [key = ""] = keysStoredOnlyOn(cluster, permanent);
      cluster.network.heal();
      invariant(await newcomer.replicator.membership.withdraw(), `${newcomer.id} did not withdraw`);

      const refused = await sendReplicate(newcomer, [createEntry(textEntry(key), Date.now())]);
      invariant(refused.length > 0, `${newcomer.id} accepted a write that it will take with it`);
    },
  },
  {
    id: "withdrawal-during-commit",
    title: "hands off a sloppy write that a newcomer is still committing when it stops",
    size: 3,
    replicationFactor: 3,
    async run(cluster, permanent) {
      const newcomer = await joinWithoutBootstrap(cluster);
      const [key = ""] = keysStoredOnlyOn(cluster, permanent);
      const entry = createEntry(textEntry(key), Date.now());
      cluster.network.heal();
      newcomer.disk.extraLatencyMs = 200;

      const [, hasLeft] = await Promise.all([
        newcomer.map.merge([entry]),
        cluster.shutDown(newcomer),
      ]);
      invariant(hasLeft, `${newcomer.id} did not leave the cluster`);
      await assertReads(permanent[0], entry);
    },
  },
  {
    // The previous replica may be releasing the partition at the same moment.
    id: "withdrawal-of-only-replica",
    title: "keeps a stopping newcomer as a member if no other member is assigned its partitions",
    size: 2,
    replicationFactor: 1,
    async run(cluster) {
      const newcomer = await joinWithoutHandoff(cluster);

      invariant(!(await cluster.shutDown(newcomer)), `${newcomer.id} relied on a previous replica`);
    },
  },
  {
    // Gossip has not told the newcomer yet that the other assigned member is leaving.
    id: "withdrawal-beside-decommission",
    title: "keeps a stopping newcomer as a member if the other assigned member is draining",
    size: 2,
    replicationFactor: 2,
    async run(cluster, [leaving, previous]) {
      const { network } = cluster;
      const newcomer = await joinWithoutHandoff(cluster);
      const [key = ""] = keysStoredOnlyOn(cluster, [newcomer, leaving]);

      network.shouldDrop = ({ name, from }) => name === "GetDigests" && from === previous.id;
      const decommission = leaving.replicator.membership.decommission(abortAfter(20 * SECOND_MS));
      await awaitState(leaving, key, "draining");
      network.hold(({ name, from }) => name === "GetDigests" && from === leaving.id);

      invariant(!(await cluster.shutDown(newcomer)), `${newcomer.id} relied on a draining replica`);
      await Promise.allSettled([decommission]);
    },
  },
  {
    // The responses of its peers count, not the newcomer's outdated routing table.
    id: "withdrawal-after-handoff",
    title: "does not let a newcomer withdraw from a partition that was already handed off to it",
    size: 3,
    replicationFactor: 3,
    async run(cluster, [previous]) {
      const newcomer = await joinWithoutHandoff(cluster);

      // Only one previous replica can hand off, and the newcomer does not hear of the result.
      cluster.network.shouldDrop = ({ name, from, to }) =>
        name === "SyncRoutingTable"
          ? from === newcomer.id || to === newcomer.id
          : name === "GetDigests" && from !== previous.id && from !== newcomer.id;
      await awaitCondition("a handoff", () => previous.replicator.status.pendingPartitions === 0);

      cluster.network.shouldDrop = ({ name, from }) =>
        name === "GetDigests" && from !== newcomer.id;
      await newcomer.replicator.membership.withdraw();
      await assertHealth(newcomer, "healthy");
    },
  },
  {
    // Each newcomer must leave its writes on a majority of the other replicas.
    id: "withdrawal-of-quorum",
    title: "does not lose a quorum write when two of the nodes that acknowledged it withdraw",
    size: 3,
    replicationFactor: 3,
    async run(cluster, [permanent, outdated]) {
      const newcomers = [await joinWithoutHandoff(cluster), await joinWithoutHandoff(cluster)];
      const [key = ""] = keysStoredOnlyOn(cluster, [permanent, ...newcomers]);

      cluster.network.isolate([permanent, ...newcomers]);
      await sleep(5 * SECOND_MS);
      const entry = await put(permanent, { key, w: "quorum" });
      for (const newcomer of newcomers) {
        await newcomer.replicator.membership.withdraw();
      }

      // The outdated replicas learn the new routing table, but not the write.
      cluster.network.shouldDrop = ({ name }) => name === "GetDigests";
      cluster.network.isolate([]);
      await sleep(2 * SECOND_MS);
      await outdated.replicator.status.inspectKey(key);

      cluster.network.isolate([permanent, ...newcomers]);
      await assertNoStaleQuorumRead(outdated, entry);
    },
  },
  {
    // An in-sync replica postpones its handoff while an assigned member is down, unless it leaves.
    id: "postponed-handoff",
    title: "keeps all its replicas while a newcomer that has crashed is assigned partitions",
    size: 4,
    replicationFactor: 3,
    async run(cluster, [coordinator, leaving, ...others]) {
      await new Dataset().assertUpdates(coordinator);
      const newcomer = await joinWithoutBootstrap(cluster);
      newcomer.crash();
      cluster.network.heal();
      await sleep(20 * SECOND_MS);

      await assertHealth(coordinator, "healthy");
      for (const { id, replicator } of [coordinator, leaving, ...others]) {
        invariant(
          replicator.status.pendingPartitions === 0,
          `${id} is still transferring partitions`,
        );
      }

      leaving.isLeaving = true;
      await leaving.replicator.membership.decommission(abortAfter(40 * SECOND_MS));
      invariant(leaving.map.size === 0, `${leaving.id} left without handing off all its keys`);
    },
  },
];

/** Adds a node that accepts writes, but cannot sync until the network is healed. */
async function joinWithoutBootstrap(cluster: SimulatedCluster): Promise<SimulatedNode> {
  const newcomer = cluster.addNode();
  cluster.network.shouldDrop = ({ name, from }) => name === "GetDigests" && from === newcomer.id;
  await newcomer.start();
  await sleep(2 * SECOND_MS);
  return newcomer;
}

/** Adds a node that bootstraps. The previous replicas remain until the network is healed. */
async function joinWithoutHandoff(cluster: SimulatedCluster): Promise<SimulatedNode> {
  const newcomer = cluster.addNode();
  const { shouldDrop } = cluster.network;
  cluster.network.shouldDrop = (rpc) =>
    rpc.from !== newcomer.id &&
    (shouldDrop(rpc) || (rpc.name === "GetDigests" && rpc.to === newcomer.id));

  await newcomer.start();
  await awaitCondition("a bootstrap", () => newcomer.replicator.status.hasCaughtUp);
  await sleep(2 * SECOND_MS);
  return newcomer;
}

async function awaitCondition(description: string, condition: () => boolean): Promise<void> {
  const isMet = await waitUntil(condition, { timeoutMs: 60 * SECOND_MS, intervalMs: 100 });
  invariant(isMet, `Timed out waiting for ${description}`);
}
