import { partitionOf } from "@dnd/protocol";
import { expect } from "chai";
import { put, briefly, StaticCluster, type TestNode, textEntry } from "../_test_utils.ts";
import { collectClusterStatus, localIssues } from "./diagnostics.ts";
import { assessHealth, type ClusterHealth, memoizeHealth } from "./health.ts";
import type { ReplicationFactor } from "../placement/consistent_hashing.ts";
import { ALL_PARTITIONS, PartitionSet } from "../placement/partition_set.ts";
import type { Transition } from "../placement/partition_state.ts";
import { Placement } from "../placement/placement.ts";

const KEYS = Array.from({ length: 1_000 }, (_, index) => `user/${index}`);

function healthSeenBy(node: TestNode, issueCodes: string[] = []): Promise<ClusterHealth> {
  return collectClusterStatus(node, {
    inSyncPartitions: node.placement.states.inSync.toBytes(),
    keyCount: 0,
    pendingPartitions: 0,
    purgingPartitions: 0,
    issues: issueCodes.map((code) => ({ code, message: code })),
    tasks: [],
    readsPerSecond: 0,
    writesPerSecond: 0,
    tombstoneCount: 0,
  });
}

async function healthOf({
  members,
  down,
}: {
  members: number;
  down: number;
}): Promise<ClusterHealth> {
  await using cluster = await StaticCluster.create(members);
  cluster.stop(...cluster.nodes.slice(members - down));
  return await healthSeenBy(cluster.node(0));
}

function subsetsOf<T>(items: readonly T[], size: number): T[][] {
  if (size === 0) {
    return [[]];
  }
  return items.flatMap((item, index) =>
    subsetsOf(items.slice(index + 1), size - 1).map((rest) => [item, ...rest]),
  );
}

/** Whether a quorum write succeeds for each distinct placement of a key. */
async function quorumsWork(coordinator: TestNode): Promise<boolean> {
  const { placement } = coordinator;
  const placementOf = (partition: number) =>
    `${placement.routingTable.replicasOf(partition)} ${placement.preferenceList(partition).toSorted()}`;
  const keys = new Map(KEYS.map((key) => [placementOf(partitionOf(key)), key])).values();

  const results = await Promise.allSettled(
    [...keys].map((key) => put(coordinator, textEntry(key, "x"), { w: "quorum", ...briefly() })),
  );
  return results.every(({ status }) => status === "fulfilled");
}

/**
 * Stops every combination of running members, smallest first, until quorum writes fail. Each
 * attempt also checks `partitionsWithoutQuorum` against the outcome.
 */
async function measureTolerance(cluster: StaticCluster, running: TestNode[]): Promise<number> {
  for (let size = 1; size < running.length; size++) {
    for (const victims of subsetsOf(running, size)) {
      const coordinator = running.find((node) => !victims.includes(node)) as TestNode;
      cluster.stop(...victims);

      const works = await quorumsWork(coordinator);
      const { partitionsWithoutQuorum } = await healthSeenBy(coordinator);
      expect(partitionsWithoutQuorum === 0).to.equal(works);
      if (!works) {
        return size - 1;
      }
      victims.forEach(({ id }) => cluster.network.update(id, { isAlive: true }));
    }
  }
  return running.length - 1;
}

async function expectTolerance(cluster: StaticCluster, expected: number, down = 0): Promise<void> {
  const running = cluster.nodes.slice(0, cluster.nodes.length - down);
  cluster.stop(...cluster.nodes.slice(running.length));

  const health = await healthSeenBy(cluster.node(0));
  expect(health).to.include({ failureTolerance: expected, partitionsWithoutQuorum: 0 });
  expect(await measureTolerance(cluster, running)).to.equal(expected);
}

/** Advances the transfer of every partition that is assigned to a new replica. */
async function advanceTransfers(cluster: StaticCluster, transition: Transition): Promise<void> {
  await cluster.syncRoutingTables();
  for (const { placement } of cluster.nodes) {
    const assigned = ALL_PARTITIONS.filter((partition) => placement.isAssigned(partition));
    placement.transition(transition, assigned);
  }
  await cluster.syncRoutingTables();
}

describe("assessHealth", () => {
  it("reports a cluster that is smaller than its replication factor as healthy", async () => {
    expect(await healthOf({ members: 1, down: 0 })).to.include({
      health: "healthy",
      underReplicatedPartitions: 0,
      unavailablePartitions: 0,
    });
  });

  it("counts the partitions of a member that is down as under-replicated", async () => {
    const health = await healthOf({ members: 5, down: 1 });
    expect(health).to.include({ health: "degraded", unavailablePartitions: 0 });
    expect(health.underReplicatedPartitions).to.be.closeTo(0.6 * 1024, 60);
  });

  it("counts the partitions whose replicas are all down as unavailable", async () => {
    const health = await healthOf({ members: 5, down: 3 });
    expect(health.health).to.equal("unavailable");
    expect(health.unavailablePartitions).to.be.closeTo(0.1 * 1024, 40);
  });
});

describe("failureTolerance", () => {
  const cases: [members: number, replicas: ReplicationFactor, down: number, expected: number][] = [
    [1, 3, 0, 0],
    [2, 3, 0, 0],
    [3, 3, 0, 1],
    [3, 3, 1, 0],
    [6, 3, 0, 1],
    [6, 3, 1, 0],
    [3, 1, 0, 0],
    [3, 2, 0, 0],
    [4, 5, 0, 1],
    [6, 5, 0, 2],
    [6, 5, 1, 1],
    [4, "all", 0, 1],
    [5, "all", 0, 2],
  ];
  for (const [members, replicas, down, expected] of cases) {
    it(`is ${expected} with ${down} of ${members} members down and ${replicas} replicas`, async () => {
      await using cluster = await StaticCluster.create(members, replicas);
      await expectTolerance(cluster, expected, down);
    });
  }

  it("does not count a replica that is bootstrapping", async () => {
    await using cluster = await StaticCluster.create(3, 5);
    await cluster.add();
    await advanceTransfers(cluster, "startBootstrap");

    await expectTolerance(cluster, 0);
  });

  it("is 0, with all quorums, while most replicas are bootstrapping", async () => {
    await using cluster = await StaticCluster.create(1);
    await cluster.add();
    await cluster.add();
    expect(await healthSeenBy(cluster.node(0))).to.include({ partitionsWithoutQuorum: 0 });
    await advanceTransfers(cluster, "startBootstrap");

    await expectTolerance(cluster, 0);
    cluster.network.update(cluster.node(0).id, { isAlive: true });
    cluster.stop(cluster.node(2));
    expect(await healthSeenBy(cluster.node(0))).to.include({ partitionsWithoutQuorum: 1024 });
  });

  it("needs a majority of the old and new replicas together", async () => {
    await using cluster = await StaticCluster.create(3);
    await cluster.add();
    await advanceTransfers(cluster, "startBootstrap");
    await advanceTransfers(cluster, "finishBootstrap");

    await expectTolerance(cluster, 1);
  });

  it("counts a failed member against the quorum, although it was only bootstrapping", async () => {
    await using cluster = await StaticCluster.create(3);
    await cluster.add();
    await advanceTransfers(cluster, "startBootstrap");

    await expectTolerance(cluster, 0, 1);
  });

  it("counts surplus replicas until they are released", async () => {
    await using cluster = await StaticCluster.create(3);
    cluster.node(0).placement.setReplicationFactor(1, Date.now());
    await cluster.syncRoutingTables();

    await expectTolerance(cluster, 1);
  });

  it("counts a member that cannot write as failed", async () => {
    await using cluster = await StaticCluster.create(3);

    for (const code of ["disk-full", "disk-stalled"]) {
      expect(await healthSeenBy(cluster.node(0), [code])).to.include({ failureTolerance: 0 });
    }
  });

  it("does not count a member with a slow disk, which still completes quorums", async () => {
    await using cluster = await StaticCluster.create(3);
    const healthWithSlowDisk = () => healthSeenBy(cluster.node(0), ["slow-disk"]);

    expect(await healthWithSlowDisk()).to.include({
      health: "degraded",
      failureTolerance: 0,
      underReplicatedPartitions: 0,
    });
    cluster.stop(cluster.node(1));
    expect(await healthWithSlowDisk()).to.include({ partitionsWithoutQuorum: 0 });
  });

  it("counts what each member can reach", async () => {
    for (const [members, replicas, expected] of [
      [3, 3, 0],
      [6, 3, 0],
      [6, 5, 1],
    ] as const) {
      await using cluster = await StaticCluster.create(members, replicas);
      const reports = cluster.nodes.map(({ id, placement }) => {
        const unreachableIds = id === "node1" ? ["node2"] : [];
        return [
          id,
          { inSync: placement.states.inSync, isWritable: true, isDiskSlow: false, unreachableIds },
        ] as const;
      });

      const health = assessHealth(cluster.node(0).placement, new Map(reports));

      expect(health).to.include({ failureTolerance: expected, partitionsWithoutQuorum: 0 });
    }
  });

  it("reports no quorum on a node that has not joined a cluster", () => {
    const placement = new Placement({
      self: { id: "alone" },
      peers: () => [],
      savePlacement: async () => {},
    });
    const reachable = new Map([
      [
        "alone",
        {
          inSync: placement.states.inSync,
          isWritable: true,
          isDiskSlow: false,
          unreachableIds: [],
        },
      ],
    ]);

    expect(assessHealth(placement, reachable)).to.include({
      health: "unavailable",
      partitionsWithoutQuorum: 1024,
    });
  });

  it("stays at 0 once quorums are lost", async () => {
    const health = await healthOf({ members: 3, down: 2 });
    expect(health).to.include({ failureTolerance: 0, partitionsWithoutQuorum: 1024 });
  });
});

describe("The issue too-few-members", () => {
  it("is reported only by several members that are fewer than the replication factor", async () => {
    const issueCodesOf = async (members: number, replicas: ReplicationFactor) => {
      await using cluster = await StaticCluster.create(members, replicas);
      return (await localIssues(cluster.node(0))).map(({ code }) => code);
    };

    expect(await issueCodesOf(2, 3)).to.deep.equal(["too-few-members"]);
    expect(await issueCodesOf(1, 3)).to.deep.equal([]);
    expect(await issueCodesOf(3, 3)).to.deep.equal([]);
    expect(await issueCodesOf(2, "all")).to.deep.equal([]);
  });
});

describe("memoizeHealth", () => {
  it("assesses again only if a report or the routing table has changed", async () => {
    await using cluster = await StaticCluster.create(3);
    const { placement } = cluster.node(0);
    const assess = memoizeHealth(placement);
    const reports = (change = {}) => {
      const inSync = PartitionSet.of(ALL_PARTITIONS);
      const report = { inSync, isWritable: true, isDiskSlow: false, unreachableIds: [], ...change };
      return new Map(cluster.nodes.map(({ id }) => [id, report]));
    };
    const changes = [
      { inSync: PartitionSet.of([7]) },
      { isWritable: false },
      { isDiskSlow: true },
      { unreachableIds: [placement.self.id] },
    ];

    for (const change of changes) {
      expect(assess(reports())).to.equal(assess(reports())).and.include({ health: "healthy" });
      expect(assess(reports(change)).health).not.to.equal("healthy");
    }
    expect(assess(reports()).failureTolerance).to.equal(1);
    placement.transition("release", [7]);
    expect(assess(reports()).failureTolerance).to.equal(0);
  });
});
