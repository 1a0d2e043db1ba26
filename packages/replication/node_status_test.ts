import type { ConsistencyLevel } from "@dnd/api";
import { sleep } from "@dnd/async";
import { expect } from "chai";
import { blackhole, LiveCluster, type LiveNode, textEntry, until } from "./_test_utils.ts";

const REPAIR_RPCS = ["GetDigests", "ListVersions", "Repair"];

/** Restarts a node that has missed a write, and keeps it from being repaired for now. */
async function restartBehind(
  cluster: LiveCluster,
  size: number,
  consistency?: ConsistencyLevel,
): Promise<[LiveNode, LiveNode]> {
  const [peer, node] = (await cluster.addBalanced(size)) as [LiveNode, LiveNode];
  await cluster.stop(node);
  await peer.replicator.coordinator.execute({ op: "put", ...textEntry("k", "missed") });
  cluster.network.intercept = ({ name }) => (REPAIR_RPCS.includes(name) ? blackhole() : undefined);
  cluster.start(Object.assign(node, { consistency }));
  await sleep(3_000);
  return [node, peer];
}

describe("A restarted node that has missed writes", () => {
  it("is ready before their repair, but leaves its cluster degraded until then", async () => {
    await using cluster = new LiveCluster();
    const [node, peer] = await restartBehind(cluster, 3);
    const health = async () => (await peer.replicator.status.clusterStatus()).health;

    expect(node.replicator.status).to.include({ hasBecomeReady: true, hasCaughtUp: false });
    expect(await health()).to.equal("degraded");

    cluster.network.intercept = () => {};
    await until("the cluster is healthy", async () => (await health()) === "healthy");
    expect(node.map.get("k")).to.equal("missed");
  });

  for (const [reason, size, consistency] of [
    ["its default level is one", 3, "one"],
    ["keys have two replicas", 2, undefined],
  ] as const) {
    it(`is ready only after their repair if ${reason}`, async () => {
      await using cluster = new LiveCluster();
      const [node] = await restartBehind(cluster, size, consistency);
      expect(node.replicator.status.hasBecomeReady).to.equal(false);

      cluster.network.intercept = () => {};
      await until("the node is ready", () => node.replicator.status.hasBecomeReady);
      expect(node.map.get("k")).to.equal("missed");
    });
  }
});

describe("A new node", () => {
  it("is ready only after its initial copy", async () => {
    await using cluster = new LiveCluster();
    await cluster.addBalanced(3);
    cluster.network.intercept = ({ name }) =>
      REPAIR_RPCS.includes(name) ? blackhole() : undefined;
    const { status } = (await cluster.add()).replicator;
    await sleep(10_000);
    expect(status.hasBecomeReady).to.equal(false);

    cluster.network.intercept = () => {};
    await until("the node is ready", () => status.hasBecomeReady);
  });
});
