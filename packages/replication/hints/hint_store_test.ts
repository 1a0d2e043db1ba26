import { expect } from "chai";
import { StaticCluster } from "../_test_utils.ts";
import { HintStore } from "./hint_store.ts";

describe("HintStore", () => {
  let cluster: StaticCluster;
  let hints: HintStore;
  let droppedCount: number;

  /** Each of these keys takes about 9 MiB, so three fit for one peer, and seven for all. */
  const keys = ["a", "b", "c", "d"].map((letter) => letter.repeat(4.5 * 1024 * 1024));

  beforeEach(async () => {
    cluster = await StaticCluster.create(3);
    const { placement, events } = cluster.node(0);
    hints = new HintStore({ placement, events });
    droppedCount = 0;
    events.on("hints", ({ count }) => (droppedCount += count));
  });
  afterEach(() => cluster[Symbol.asyncDispose]());

  function addAll(peerId: string): void {
    keys.forEach((key) => hints.add(peerId, key));
  }

  it("keeps one hint for each key, and returns the oldest first", () => {
    ["a", "b", "a", "c"].forEach((key) => hints.add("node1", key));

    expect(hints.take("node1", 2)).to.deep.equal(["a", "b"]);
    expect(hints.take("node1", 2)).to.deep.equal(["c"]);
    expect(hints.peerIds).to.deep.equal([]);
  });

  it("drops the hints beyond the limit for a peer, and beyond the limit for all", () => {
    addAll("node0");
    addAll("node1");
    addAll("node2");

    expect(droppedCount).to.equal(5);
    expect(hints.take("node1", 10)).to.have.length(3);
    expect(hints.take("node2", 10)).to.have.length(1);
  });

  it("has room again once hints are taken", () => {
    addAll("node0");
    addAll("node1");
    hints.take("node1", 2);
    addAll("node2");

    expect(hints.take("node2", 10)).to.have.length(3);
  });

  it("frees the hints for a removed member, and accepts no more", () => {
    addAll("node0");
    addAll("node1");
    cluster.node(0).placement.removeMember("node1");
    hints.dropObsolete();
    addAll("node1");
    addAll("node2");

    expect(hints.peerIds).to.deep.equal(["node0", "node2"]);
    expect(hints.size).to.equal(6);
  });
});
