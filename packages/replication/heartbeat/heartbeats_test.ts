import { sleep } from "@dnd/async";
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
});
