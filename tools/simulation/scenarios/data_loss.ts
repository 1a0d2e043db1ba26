// Silent loss of data: a node restarts, and its disk no longer has what it has acknowledged.
import { type Entry, PARTITION_COUNT } from "@dnd/protocol";
import { SimulatedDisk, WITNESS_LAG_MS } from "../cluster/disk.ts";
import { assertBecomesHealthy } from "../cluster/health.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { SECOND_MS, sleep } from "../virtual_time.ts";
import {
  assertFails,
  assertNoStaleQuorumRead,
  assertNotReportedAbsent,
  assertReadableAfterHealing,
  assertReads,
} from "./assertions.ts";
import { KEY, keyRankedFirstOn, put, rankNodes, rebalanceTo } from "./fixtures.ts";
import type { Nodes, Scenario } from "./scenario.ts";

/** Stops a node, and makes it lose the write that it has stored since `before` was copied. */
type Loss = (node: SimulatedNode, before: SimulatedDisk) => Promise<void>;

const LOSSES: Record<string, Loss> = {
  async "last-commits"(node, before) {
    await sleep(WITNESS_LAG_MS);
    node.crash();
    node.disk = node.disk.copy({ start: before.batchCount, count: Infinity });
  },
  "earlier-commit": loseEarlierCommit,
  async "whole-store"(node) {
    node.crash();
    node.disk = new SimulatedDisk();
  },
  async "newer-store"(node, before) {
    await node.stop();
    node.disk = before;
  },
  // The process that detects the loss is killed before it has saved its placement.
  async "commits-and-crash"(node, before) {
    await loseEarlierCommit(node, before);
    await node.start();
    node.crash();
  },
};

export const DATA_LOSS_SCENARIOS: readonly Scenario[] = [
  ...Object.entries(LOSSES).map(([name, lose]): Scenario => ({
    id: `lost-${name}`,
    title: `keeps a replica out of quorums until it has restored what it lost (${name})`,
    size: 3,
    async run(cluster, nodes) {
      const [damaged, upToDate, outdated] = nodes;
      const { entry, before } = await writeWithoutThirdReplica(nodes);

      await lose(damaged, before);
      cluster.network.isolate([upToDate]);
      await damaged.start();
      await outdated.start();

      await assertNoStaleQuorumRead(damaged, entry);
      await assertNoStaleQuorumRead(outdated, entry);
      await assertReadableAfterHealing(cluster, entry);
    },
  })),
  {
    id: "damaged-replica-alone",
    title: "does not serve the older values of a damaged replica that has not reached a peer",
    size: 3,
    async run(cluster, nodes) {
      const [damaged] = nodes;
      const { entry, before } = await writeWithoutThirdReplica(nodes);

      await sleep(WITNESS_LAG_MS);
      damaged.crash();
      damaged.disk = damaged.disk.copy({ start: before.batchCount, count: Infinity });
      cluster.network.isolate([damaged]);
      await damaged.start();

      // Wait until the node has given up on its peers, so that it would settle for its own record.
      await sleep(10 * SECOND_MS);
      const { coordinator } = damaged.replicator;
      for (const r of ["one", "prefer-quorum"] as const) {
        await assertFails(coordinator.execute({ op: "get", key: KEY }, { r }), "not-ready");
      }

      cluster.network.heal();
      await sleep(5 * SECOND_MS);
      await assertReads(damaged, entry);
    },
  },
  {
    id: "all-replicas-damaged",
    title: "merges what the replicas have left before it serves a partition that all have damaged",
    size: 3,
    async run(cluster, nodes) {
      const [first, second, survivor] = rankNodes(cluster, KEY);
      // The nodes have saved `repairedAt` a different number of times, so their logs differ in
      // length.
      const starts = nodes.map(({ disk }) => disk.batchCount);
      const entry = await put(first, { key: KEY, w: "all" });
      await put(first, { key: "lost everywhere", w: "all" });
      await sleep(WITNESS_LAG_MS);

      for (const [index, node] of nodes.entries()) {
        const start = starts[index] as number;
        node.crash();
        node.disk = node.disk.copy({ start: node === survivor ? start + 1 : start, count: 2 });
      }
      await first.start();
      await second.start();
      await sleep(15 * SECOND_MS);
      await survivor.start();

      const isServing = async () =>
        (await first.replicator.status.inspectKey(KEY))[0]?.isInSync === true;
      for (let attempt = 0; attempt < 3_000 && !(await isServing()); attempt++) {
        await sleep(10);
      }
      await assertReads(first, entry);
      await assertBecomesHealthy(nodes);
      await assertReads(second, entry);
      invariant(first.lostPartitionCount > 0, `${first.id} has not reported the damage`);
    },
  },
  {
    id: "all-replicas-removed",
    title: "reports exactly the partitions whose replicas were all removed",
    size: 5,
    replicationFactor: 2,
    async run(cluster, [survivor, first, second, third]) {
      const remove = async (...nodes: SimulatedNode[]) => {
        nodes.forEach((node) => node.crash());
        nodes.forEach((node) => cluster.removeNode(node));
        await sleep(5 * SECOND_MS);
        await assertBecomesHealthy(cluster.nodes);
      };
      await remove(first);
      assertReportedLoss(cluster.nodes, 0);

      const partitions = Array.from({ length: PARTITION_COUNT }, (_, partition) => partition);
      const doomed = partitions.filter((partition) =>
        survivor.replicator.membership
          .preferenceList(partition)
          .every((id) => [second.id, third.id].includes(id)),
      );
      await remove(second, third);
      assertReportedLoss(cluster.nodes, doomed.length);
    },
  },
  {
    id: "survivor-without-placement",
    title: "reports a loss if its last member founds it again without a placement",
    size: 3,
    replicationFactor: 1,
    async run(cluster, [survivor, ...others]) {
      cluster.nodes.forEach((node) => node.crash());
      others.forEach((node) => cluster.removeNode(node));
      await survivor.backUp()({ keepsPlacement: false });
      await survivor.replicator.membership.found({ isSurvivor: true });

      await assertBecomesHealthy([survivor]);
      assertReportedLoss([survivor], PARTITION_COUNT);
    },
  },
  {
    id: "placement-older-than-store",
    title: "reports no loss if a sole replica has lost only its newest placement",
    size: 2,
    replicationFactor: 1,
    async run({ nodes }, [node]) {
      const { savedPlacement } = node;
      await node.stop();
      node.savedPlacement = savedPlacement;
      await node.start();
      invariant(node.replicator.seal.problem === "outdated", "The saved placement is not outdated");

      await assertBecomesHealthy(nodes);
      assertReportedLoss(nodes, 0);
    },
  },
  {
    id: "outdated-placement",
    title:
      "does not believe an older saved placement about partitions that it has handed off since",
    size: 2,
    async run(cluster, [restored, owner]) {
      const key = keyRankedFirstOn(cluster, owner);
      await put(owner, { key, w: "all" });
      const { savedPlacement } = restored;
      await rebalanceTo(owner, 1);

      restored.crash();
      restored.savedPlacement = savedPlacement;
      cluster.network.isolate([restored]);
      await restored.start();
      await sleep(15 * SECOND_MS);

      await assertNotReportedAbsent(restored, { key });
    },
  },
  {
    id: "corrupted-placement",
    title: "does not spread a member id with a flipped bit from a saved placement",
    size: 3,
    async run({ nodes }, [damaged, peer]) {
      await damaged.stop();
      const savedPlacement = Buffer.from(damaged.savedPlacement ?? []);
      savedPlacement.write("m", savedPlacement.indexOf(peer.id));
      damaged.savedPlacement = savedPlacement;

      await damaged.start();
      await assertBecomesHealthy(nodes);

      const replicas = await peer.replicator.status.inspectKey(KEY);
      invariant(replicas.length === nodes.length, `"${KEY}" has ${replicas.length} replicas`);
    },
  },
];

function assertReportedLoss(nodes: readonly SimulatedNode[], expected: number): void {
  const count = nodes.reduce((sum, node) => sum + node.lostPartitionCount, 0);
  invariant(count === expected, `${count} partitions were reported as lost, not ${expected}`);
}

async function loseEarlierCommit(node: SimulatedNode, before: SimulatedDisk): Promise<void> {
  await put(node, { key: "later", w: "quorum" });
  node.crash();
  node.disk = node.disk.copy({ start: before.batchCount, count: 1 });
}

/** Overwrites a key while the third node is down. `before` is the first node's earlier disk. */
async function writeWithoutThirdReplica([first, , third]: Nodes): Promise<{
  entry: Entry;
  before: SimulatedDisk;
}> {
  await put(first, { key: KEY, w: "all" });
  await third.stop();
  const before = first.disk.copy();
  return { entry: await put(first, { key: KEY, w: "quorum" }), before };
}
