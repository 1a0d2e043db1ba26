import { partitionOf, type Vote } from "@dnd/protocol";
import { expect } from "chai";
import { patiently, StaticCluster } from "../_test_utils.ts";
import { StrictReplicas } from "./strict_replicas.ts";

describe("Strict", () => {
  it("reports no space only if a disk is full, while a second node has yet to register", async () => {
    await using cluster = await StaticCluster.create(1);
    await cluster.add();
    const first = cluster.node(0);
    const replicas = new StrictReplicas(first, { level: "quorum", signal: patiently().signal });
    const hasSpace = (isDiskFull: boolean) => replicas.hasSpace("key", [{ isDiskFull } as Vote]);

    expect(first.placement.preferenceList(partitionOf("key"))).to.have.length(2);
    expect([hasSpace(false), hasSpace(true)]).to.deep.equal([true, false]);
  });
});
