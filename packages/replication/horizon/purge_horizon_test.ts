import assert from "node:assert";
import { mock } from "node:test";
import { performance } from "@dnd/async";
import { HOUR_MS } from "@dnd/store/replica";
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

  it("is reported as holding an old horizon only once it is slow", async () => {
    await using cluster = await StaticCluster.create(2);
    const node = cluster.node(0);
    const heartbeats = new Heartbeats(node, node.hintDelivery);
    function atOffset<T>(offsetMs: number, run: () => T): T {
      const now = performance.now() + offsetMs;
      mock.method(performance, "now", () => now);
      try {
        return run();
      } finally {
        mock.reset();
      }
    }

    const horizon = atOffset(-7 * HOUR_MS, () => new PurgeHorizon(node, heartbeats, {}));
    await horizon.update(0);
    const holders = () => horizon.issues.map(({ member }) => member);

    expect(atOffset(60_000, holders)).to.deep.equal([]);
    expect(atOffset(HOUR_MS, holders)).to.deep.equal(["node1"]);
  });

  it("keeps what it has reconciled with a member that is only down", async () => {
    await using cluster = await StaticCluster.create(3);
    const { horizon, pass } = await startReconciledPass(cluster);

    cluster.stop(cluster.node(2));
    horizon.membersChanged();

    expect(pass.findObstacle(Infinity)).to.equal(undefined);
  });
});
