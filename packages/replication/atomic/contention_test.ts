import { sleep } from "@dnd/async";
import { expect } from "chai";
import { patiently, StaticCluster, type TestNode } from "../_test_utils.ts";
import { StrictReplicas } from "../coordinator/strict_replicas.ts";
import { toUpdateRequest } from "./operations.ts";
import { Proposer } from "./proposer.ts";
import { proposerNodeOf } from "./proposer_node.ts";

describe("A key that two nodes update in turn", () => {
  function increment(node: TestNode) {
    const { signal } = patiently();
    const request = toUpdateRequest({ op: "increment", key: "visits" }, Infinity);
    const replicas = new StrictReplicas(node, { level: "quorum", signal });
    const commands = [{ request, signal }];
    return new Proposer(proposerNodeOf(node), replicas, "visits", commands, { signal }).decide();
  }

  for (const [gapMs, isContended] of [
    [100, true],
    [1_000, false],
  ] as const) {
    it(`is ${isContended ? "contended" : "not contended"} after ${gapMs} ms`, async () => {
      await using cluster = await StaticCluster.create(3);
      await increment(cluster.node(0));
      await sleep(gapMs);

      const { contendedKeys } = await increment(cluster.node(1));

      expect(contendedKeys.has("visits")).to.equal(isContended);
    });
  }
});
