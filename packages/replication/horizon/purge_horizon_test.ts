import assert from "node:assert";
import { expect } from "chai";
import { StaticCluster } from "../_test_utils.ts";
import { Heartbeats } from "../heartbeat/heartbeats.ts";
import { ALL_PARTITIONS } from "../placement/partition_set.ts";
import { PurgeHorizon } from "./purge_horizon.ts";

describe("A repair pass", () => {
  /** Starts a pass, which reconciles everything with the other two members but does not end yet. */
  async function startReconciledPass(cluster: StaticCluster) {
    const node = cluster.node(0);
    const heartbeats = new Heartbeats(node, node.hintDelivery);
    const horizon = new PurgeHorizon(node, heartbeats, {});
    await horizon.update(0);

    const pass = horizon.repairPass;
    assert(pass, "No repair pass has begun");
    for (const { id } of node.placement.peers) {
      pass.recordReconciled(id, ALL_PARTITIONS, pass.startedAt);
    }
    return { horizon, pass };
  }

  it("forgets what it has reconciled with a member that was removed", async () => {
    await using cluster = await StaticCluster.create(3);
    const { horizon, pass } = await startReconciledPass(cluster);

    cluster.network.detach("node2");
    horizon.membersChanged();

    expect(pass.findObstacle(Infinity)).to.deep.equal({ kind: "peer", peerId: "node2" });
  });

  it("keeps what it has reconciled with a member that is only down", async () => {
    await using cluster = await StaticCluster.create(3);
    const { horizon, pass } = await startReconciledPass(cluster);

    cluster.stop(cluster.node(2));
    horizon.membersChanged();

    expect(pass.findObstacle(Infinity)).to.equal(undefined);
  });
});
