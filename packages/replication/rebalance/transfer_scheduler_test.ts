import { performance, sleep } from "@dnd/async";
import { expect } from "chai";
import { StaticCluster } from "../_test_utils.ts";
import { ALL_PARTITIONS, PartitionSet } from "../placement/partition_set.ts";
import { beginAttempt } from "./attempt.ts";
import { TransferScheduler } from "./transfer_scheduler.ts";

describe("TransferScheduler", () => {
  /** Adds a second node, and returns a function that counts the handoffs that the first syncs. */
  async function startHandoffs(cluster: StaticCluster) {
    const node = cluster.node(0);
    const { id } = await cluster.add();
    await node.placement.computeAssignment();
    const outgoing = ALL_PARTITIONS.filter((each) => !node.placement.isAssigned(each)).slice(0, 2);
    const attempts = outgoing.map((partition) => beginAttempt(node, partition));
    const scheduler = new TransferScheduler(node);
    node.reports.setLivePeers(new Set([id]));

    return ({ bootstrappedCount }: { bootstrappedCount: number }) => {
      const inSyncPartitions = PartitionSet.of(outgoing.slice(0, bootstrappedCount)).toBytes();
      const health = { isWritable: true, isDiskSlow: false, unreachableIds: [], hintedIds: [] };
      node.reports.merge(
        [{ ...health, memberId: id, inSyncPartitions, ageMs: 0 }],
        performance.now(),
      );
      const plan = scheduler.planSessions(attempts, true);
      return outgoing.filter((partition) => plan.get(partition)?.includes(id)).length;
    };
  }

  it("postpones a ready handoff, so that it shares its sessions with the next", async () => {
    await using cluster = await StaticCluster.create(1, 1);
    const countSynced = await startHandoffs(cluster);

    expect(countSynced({ bootstrappedCount: 1 })).to.equal(0);
    expect(countSynced({ bootstrappedCount: 2 })).to.equal(2);
  });

  it("stops postponing a handoff if the next one takes long", async () => {
    await using cluster = await StaticCluster.create(1, 1);
    const countSynced = await startHandoffs(cluster);

    countSynced({ bootstrappedCount: 1 });
    await sleep(11_000);
    expect(countSynced({ bootstrappedCount: 1 })).to.equal(1);
  });
});
