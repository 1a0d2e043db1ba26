import { DndError } from "@dnd/api";
import { expect } from "chai";
import { StaticCluster, type TestNode } from "../_test_utils.ts";
import { rebuildFromReplicas } from "./rebuild.ts";

describe("rebuildFromReplicas", () => {
  let cluster: StaticCluster;
  let a: TestNode;
  let b: TestNode;

  beforeEach(async () => {
    cluster = await StaticCluster.create(2);
    a = cluster.node(0);
    b = cluster.node(1);
    await a.map.set("a", "only copy");
    await b.map.set("b", "only copy");

    // Only a store in a directory loses its data in a reset, which the store's own tests cover.
    for (const { map } of [a, b]) {
      map.reset = () => map.purge(["a", "b"].flatMap((key) => map.entry(key) ?? []));
    }
  });
  afterEach(() => cluster[Symbol.asyncDispose]());

  it("pushes what only this node has, then empties the store", async () => {
    await rebuildFromReplicas(a);

    expect(b.map.get("a")).to.equal("only copy");
    expect(a.map.size).to.equal(0);
    expect(a.placement.states.inSync.size).to.equal(0);
  });

  it("pushes the values without digests, and although the index is unreadable", async () => {
    Object.defineProperty(a.map, "digests", { value: undefined });
    a.map.reader.scanHeaderPages = async function* () {
      yield await Promise.reject(new DndError("storage-failed", "I/O error"));
    };

    await rebuildFromReplicas(a);

    expect(b.map.get("a")).to.equal("only copy");
  });

  it("keeps the store if a peer cannot take an entry", async () => {
    b.map.merge = () => Promise.reject(new DndError("storage-failed", "I/O error"));

    await Promise.allSettled([rebuildFromReplicas(a)]);

    expect(a.map.get("a")).to.equal("only copy");
  });

  it("does nothing while some partition has no other in-sync replica", async () => {
    await b.placement.markOutOfSync([7]);
    await rebuildFromReplicas(a);

    expect(a.map.get("a")).to.equal("only copy");
    expect(a.placement.states.isInSync(7)).to.equal(true);
  });

  it("never empties two nodes that rely on each other", async () => {
    await Promise.all([rebuildFromReplicas(a), rebuildFromReplicas(b)]);

    for (const key of ["a", "b"]) {
      expect(a.map.get(key) ?? b.map.get(key)).to.equal("only copy");
    }
  });
});
