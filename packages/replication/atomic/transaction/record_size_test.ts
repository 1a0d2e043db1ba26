import { expect } from "chai";
import { failureOf, LiveCluster, type LiveNode } from "../../_test_utils.ts";

describe("The record of a transaction", () => {
  let cluster: LiveCluster;
  let node: LiveNode;
  /** Their names have 18 MB together. */
  const longKeys = Array.from({ length: 9_000 }, (_, at) => String(at).padEnd(2_000, "x"));

  before(async () => {
    cluster = new LiveCluster();
    [node] = (await cluster.addBalanced(1)) as [LiveNode];
    const version = "1".padStart(19, "0");
    await node.map.merge(longKeys.map((key) => ({ key, version, value: Buffer.from("1") })));
  });
  after(() => cluster[Symbol.asyncDispose]());

  it("is refused before any intent is placed if the names of its keys do not fit", async () => {
    const { recordCount } = node.map;

    const failure = await failureOf(
      node.replicator.coordinator.modifyKeys(["written", ...longKeys], () => ({
        changes: new Map([["written", { next: { value: Buffer.from("1") } }]]),
        result: undefined,
      })),
    );

    expect(failure).to.include({ code: "value-too-large", outcome: "not-applied" });
    expect(failure.message).to.contain("the names of its keys");
    expect(node.map.recordCount).to.equal(recordCount);
  });
});
