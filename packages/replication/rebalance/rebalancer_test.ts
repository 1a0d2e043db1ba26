import { DndError } from "@dnd/api";
import { decode, PARTITION_COUNT, partitionOf } from "@dnd/protocol";
import { expect } from "chai";
import { blackhole, fill, LiveCluster, type LiveNode, textEntry, until } from "../_test_utils.ts";

/** The ids of the nodes whose stores have a key. */
function nodesWith({ nodes }: LiveCluster, key: string): string[] {
  return nodes.filter(({ map }) => map.get(key) !== undefined).map(({ id }) => id);
}

describe("Rebalancing", () => {
  it("moves each key to its preference list when nodes join", async () => {
    await using cluster = new LiveCluster();
    const founder = await cluster.add();
    const keys = await fill(founder.map, 200);

    await cluster.addBalanced(4);

    for (const key of keys) {
      const assigned = founder.replicator.membership.preferenceList(partitionOf(key));
      expect(nodesWith(cluster, key)).to.have.members([...assigned]);
    }
  });

  it("resumes an interrupted bootstrap without fetching any key twice", async () => {
    await using cluster = new LiveCluster();
    const founder = await cluster.add();
    // With more keys, a bulk copy would bring them instead of the repair sessions.
    await fill(founder.map, 900);

    const stoppedHalfway = new Promise<void>((resolve) => {
      cluster.onSave = (node) => {
        if (node !== founder && node.replicator.status.pendingPartitions <= PARTITION_COUNT / 2) {
          cluster.onSave = () => {};
          resolve(cluster.stop(node));
        }
      };
    });
    const newcomer = await cluster.add();
    await stoppedHalfway;
    expect(newcomer.map.size).to.be.within(100, 800);

    cluster.start(newcomer);
    await cluster.untilBalanced();

    const fetched = cluster.network.rpcs
      .filter(({ name }) => name === "Read")
      .flatMap(({ body }) => decode("ReadRequest", body).keys);
    expect(new Set(fetched).size).to.equal(fetched.length);
    expect(newcomer.map.size).to.equal(900);
  });

  it("hands a sloppy write off when its replica returns", async () => {
    await using cluster = new LiveCluster(1);
    const nodes = await cluster.addBalanced(2);

    const [replicaId = ""] = nodes[0]?.replicator.membership.preferenceList(partitionOf("k")) ?? [];
    const fallback = nodes.find(({ id }) => id !== replicaId);
    cluster.network.update(replicaId, { isAlive: false });
    await fallback?.replicator.coordinator.execute({ op: "put", ...textEntry("k", "value") });
    cluster.network.update(replicaId, { isAlive: true });

    await until("only the replica has the key", () => nodesWith(cluster, "k").join() === replicaId);
  });

  it("keeps a replica while a member that should replace it is down", async () => {
    await using cluster = new LiveCluster();
    const [founder, down] = (await cluster.addBalanced(3)) as [LiveNode, LiveNode];
    await cluster.stop(down);
    await cluster.add();

    const live = cluster.nodes.filter((node) => node !== down);
    await until("the live nodes are done", () =>
      live.every(({ replicator }) => replicator.status.pendingPartitions === 0),
    );
    const { members } = await founder.replicator.status.clusterStatus();
    expect(members.get(founder.id)?.inSyncPartitions).to.equal(PARTITION_COUNT);
  });

  it("stays caught up while it takes over the partitions of a removed member", async () => {
    await using cluster = new LiveCluster();
    const [founder, removed] = (await cluster.addBalanced(4)) as [LiveNode, LiveNode];
    cluster.network.intercept = blackhole;
    await cluster.remove(removed);

    expect(founder.replicator.status.partitionsBehind).to.be.above(0);
    expect(founder.replicator.status.hasCaughtUp).to.equal(true);
  });

  it("reports a peer that is down even if no transfer needs it", async () => {
    await using cluster = new LiveCluster();
    const founder = await cluster.add();
    const peer = await cluster.add();
    await cluster.untilBalanced();
    await cluster.stop(peer);

    const [issue] = await founder.replicator.status.issues();
    expect(issue).to.include({ code: "peer-unreachable", member: peer.id });
  });

  it("reports the peer that blocks a bootstrap", async () => {
    await using cluster = new LiveCluster();
    const founder = await cluster.add();
    cluster.network.intercept = ({ name }) => {
      if (name === "GetDigests") {
        throw new DndError("internal", "I/O error");
      }
    };
    const { replicator } = await cluster.add();

    await until("the newcomer reports the failure", async () => {
      const issues = await replicator.status.issues();
      return issues.some(({ code, member }) => code === "sync-failed" && member === founder.id);
    });
  });
});
