import { sleep } from "@dnd/async";
import { PARTITION_COUNT } from "@dnd/protocol";
import { expect } from "chai";
import { blackhole, LiveCluster } from "../_test_utils.ts";

describe("Heartbeats", () => {
  it("can leave out silent peers before any RPC to them has failed", async () => {
    await using cluster = new LiveCluster();
    const [node] = await cluster.addBalanced(3);
    const countReachable = (maxSilenceMs?: number) =>
      node?.replicator.status.reachableReplicas({ maxSilenceMs }).size;
    await sleep(3_500);
    expect(countReachable(2_000)).to.equal(3);

    cluster.network.intercept = blackhole;
    await sleep(3_500);

    expect(countReachable(2_000)).to.equal(1);
    expect(countReachable()).to.equal(3);
  });

  it("can count a new peer towards quorums until its first heartbeat fails", async () => {
    await using cluster = new LiveCluster();
    const { status } = (await cluster.add()).replicator;
    const countWithoutQuorum = (includesNewPeers: boolean) =>
      status.reportedHealth({ includesNewPeers }).partitionsWithoutQuorum;

    cluster.network.intercept = blackhole;
    await cluster.add();
    await sleep(1_000);

    expect(countWithoutQuorum(false)).to.equal(PARTITION_COUNT);
    expect(countWithoutQuorum(true)).to.equal(0);

    await sleep(30_000);

    expect(countWithoutQuorum(true)).to.equal(PARTITION_COUNT);
  });

  it("does not take a peer that returns after a failure for a new one", async () => {
    await using cluster = new LiveCluster();
    const { status } = (await cluster.add()).replicator;
    const peer = await cluster.add();
    await cluster.untilBalanced();
    await cluster.stop(peer);

    cluster.network.intercept = blackhole;
    cluster.start(peer);
    await sleep(1_000);

    expect(status.reachableReplicas({ includesNewPeers: true }).size).to.equal(1);
  });
});
