import { expect } from "chai";
import type { DndNode } from "./node/dnd_node.ts";
import { createTestCluster } from "./testing.ts";

describe("createTestCluster", () => {
  it("resolves to a cluster that replicates writes immediately", async () => {
    await using cluster = await createTestCluster({ nodes: 3 });
    const [first, second, third] = cluster.nodes as [DndNode, DndNode, DndNode];

    const result = await first.put("user1", { name: "Jack" }, { w: "all" });

    expect(result).to.include({ acked: 3, replicas: 3 });
    expect(await second.get("user1")).to.deep.equal({ name: "Jack" });
    const { replicas } = await third.explain("user1");
    expect(replicas).to.have.members([first.id, second.id, third.id]);
  });
});
