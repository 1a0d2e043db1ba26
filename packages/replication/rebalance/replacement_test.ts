import { expect } from "chai";
import { patiently, StaticCluster, until } from "../_test_utils.ts";
import { ALL_PARTITIONS, PartitionSet } from "../placement/partition_set.ts";
import { ReplacementMonitor } from "./replacement.ts";

describe("ReplacementMonitor", () => {
  let removedIds: string[];

  function monitorOf(cluster: StaticCluster, afterMs = 0): ReplacementMonitor {
    removedIds = [];

    // The reports are outdated and rule nothing out, so each decision rests on the census.
    const report = {
      inSync: PartitionSet.of(ALL_PARTITIONS),
      isWritable: true,
      isDiskSlow: false,
      unreachableIds: [],
    };
    const heartbeats = {
      reachableMembers: () => new Map(cluster.nodes.map(({ id }) => [id, report])),
    };
    return new ReplacementMonitor(cluster.node(0), heartbeats, {
      afterMs,
      async removeMember({ id }) {
        removedIds.push(id);
      },
    });
  }

  const check = (monitor: ReplacementMonitor) => monitor.replaceOverdueMember(patiently().signal);

  it("removes a member that is overdue", async () => {
    await using cluster = await StaticCluster.create(4);
    cluster.stop(cluster.node(3));

    await check(monitorOf(cluster));
    expect(removedIds).to.deep.equal(["node3"]);
  });

  it("keeps a member that is not overdue yet", async () => {
    await using cluster = await StaticCluster.create(4);
    cluster.stop(cluster.node(3));

    const monitor = monitorOf(cluster, 3_600_000);
    await check(monitor);
    expect([removedIds, monitor.issues]).to.deep.equal([[], []]);
  });

  it("keeps a member that returns while its partitions are being checked", async () => {
    await using cluster = await StaticCluster.create(4);
    cluster.stop(cluster.node(3));
    cluster.network.intercept = () => cluster.network.update("node3", { isAlive: true });

    await check(monitorOf(cluster));
    expect(removedIds).to.deep.equal([]);
  });

  const unsafeCases = [
    { when: "only a minority is reachable", members: 8, down: 4, reason: /not a majority/ },
    { when: "too few members would remain", members: 3, down: 1, reason: /too few/ },
    { when: "a partition has lost its majority", members: 5, down: 2, reason: /in-sync replicas/ },
  ];
  for (const { when, members, down, reason } of unsafeCases) {
    it(`removes no member, and reports why, if ${when}`, async () => {
      await using cluster = await StaticCluster.create(members);
      cluster.stop(...cluster.nodes.slice(-down));

      const monitor = monitorOf(cluster);
      await check(monitor);
      expect(removedIds).to.deep.equal([]);
      expect(monitor.issues).to.have.length(down);
      expect(monitor.issues[0]?.code).to.equal("replacement-blocked");
      expect(monitor.issues[0]?.message).to.match(reason);
    });
  }

  it("does not count members that were stopped gracefully towards the majority", async () => {
    await using cluster = await StaticCluster.create(3);
    for (let count = 0; count < 3; count++) {
      const { id } = await cluster.add();
      cluster.network.update(id, { isAlive: false, isStopped: true });
    }

    await check(monitorOf(cluster));
    expect(removedIds).to.deep.equal(["node3"]);
  });

  it("proceeds once the obstacle is gone", async () => {
    await using cluster = await StaticCluster.create(5);
    cluster.stop(cluster.node(3), cluster.node(4));
    const monitor = monitorOf(cluster);
    await check(monitor);

    cluster.network.update("node3", { isAlive: true });
    await until("a member is removed", async () => {
      await check(monitor);
      return removedIds.length > 0;
    });
    expect([removedIds, monitor.issues]).to.deep.equal([["node4"], []]);
  });
});
