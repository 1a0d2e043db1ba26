import { DndError } from "@dnd/api";
import { sleep } from "@dnd/async";
import { expect } from "chai";
import { fill, LiveCluster, type LiveNode, until } from "../_test_utils.ts";

async function stallOf({ replicator }: LiveNode): Promise<string | undefined> {
  return (await replicator.status.issues()).find(({ code }) => code === "transfer-stalled")
    ?.message;
}

describe("The progress of transfers", () => {
  let cluster: LiveCluster;
  let founder: LiveNode;
  let joiner: LiveNode;

  // The joiner's sessions fail, so that its bootstrap and the founder's handoff both wait.
  beforeEach(async () => {
    cluster = new LiveCluster(1);
    founder = await cluster.add();
    await fill(founder.map, 500);
    cluster.network.intercept = async ({ from, name }) => {
      if (from !== founder.id && name === "ListVersions") {
        await sleep(2_000);
        throw new DndError("storage-failed", "The disk has failed");
      }
    };
    joiner = await cluster.add();
    await sleep(10_000);
  });
  afterEach(() => cluster[Symbol.asyncDispose]());

  it("reaches the other members", async () => {
    const { members } = await founder.replicator.status.clusterStatus();
    const counts = { done: 0, total: joiner.replicator.status.pendingPartitions };

    expect(members.get(joiner.id)?.tasks).to.deep.equal([{ kind: "bootstrap", ...counts }]);
    expect(members.get(founder.id)?.tasks).to.deep.equal([{ kind: "handoff", ...counts }]);
  });

  it("counts each partition once, and ends", async () => {
    const running = () => cluster.nodes.flatMap(({ tasks }) => tasks.running);
    const tasks = running();
    const total = joiner.replicator.status.pendingPartitions;
    cluster.network.intercept = () => {};
    await until("the tasks have ended", () => running().length === 0);

    expect(tasks.map((task) => task.total)).to.deep.equal([total, total]);
    expect(tasks.find(({ kind }) => kind === "bootstrap")?.done).to.be.above(0);
  });

  it("reports a stall with the member that causes it, until the transfer resumes", async () => {
    await sleep(45_000);
    expect(await stallOf(joiner)).to.equal(undefined);

    await sleep(100_000);
    expect(await stallOf(joiner)).to.include(founder.id);
    expect(await stallOf(founder)).to.include(joiner.id);

    cluster.network.intercept = () => {};
    await cluster.untilBalanced();
    await sleep(2_000);
    expect([await stallOf(joiner), await stallOf(founder)]).to.deep.equal([undefined, undefined]);
  });

  it("reports no stall on either member while a copy advances", async () => {
    const copy = joiner.tasks.start("copy", 100);
    for (let page = 0; page < 5; page++) {
      await sleep(20_000);
      copy.advance(1);
      expect([await stallOf(joiner), await stallOf(founder)]).to.deep.equal([undefined, undefined]);
    }
  });

  it("reports the stall of two new members that lack the same partitions", async () => {
    await founder.replicator.membership.setReplicationFactor(3);
    const other = await cluster.add();
    await sleep(100_000);

    expect(await stallOf(joiner)).to.include(founder.id);
    expect(await stallOf(other)).to.include(founder.id);
  });
});
