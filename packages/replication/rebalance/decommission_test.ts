import { expect } from "chai";
import { briefly, failureOf, fill, LiveCluster, type LiveNode, patiently } from "../_test_utils.ts";

describe("Decommissioning", () => {
  let cluster: LiveCluster;
  let leaving: LiveNode;
  let staying: LiveNode;

  beforeEach(async () => {
    cluster = new LiveCluster(1);
    leaving = await cluster.add();
    await fill(leaving.map, 200);
    staying = await cluster.add();
    await cluster.untilBalanced();
  });
  afterEach(() => cluster[Symbol.asyncDispose]());

  it("hands off every key", async () => {
    cluster.network.update(leaving.id, { isLeaving: true });
    await leaving.replicator.membership.decommission(patiently().signal);

    expect([leaving.map.size, staying.map.size]).to.deep.equal([0, 200]);
  });

  it("keeps its keys if no peer can take them", async () => {
    const keyCount = leaving.map.size;
    await cluster.stop(staying);

    const error = await failureOf(leaving.replicator.membership.decommission(briefly().signal));
    expect(error).to.include({ code: "timeout" });
    expect(leaving.map.size).to.equal(keyCount);
  });

  it("estimates how much each peer would receive", async () => {
    expect(await leaving.replicator.membership.handoffShares()).to.deep.equal(
      new Map([[staying.id, 1]]),
    );
  });
});
