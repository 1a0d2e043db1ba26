import { mock } from "node:test";
import { performance } from "@dnd/async";
import { expect } from "chai";
import { patiently, StaticCluster, WITHOUT_CACHE } from "../../_test_utils.ts";
import { HEDGE_DELAY_MS } from "./key_read.ts";
import { One } from "./one.ts";

describe("One", () => {
  afterEach(() => mock.reset());

  it("turns to a peer sooner than usual if the local disk is known to be stalled", async () => {
    await using cluster = await StaticCluster.create(3, 3, WITHOUT_CACHE);
    const node = cluster.node(0);
    mock.getter(node.map.writer, "isStalled", () => true);
    mock.method(node.localReplica, "read", () => new Promise(() => {}));

    const startedAt = performance.now();
    await new One(node, { level: "one", signal: patiently().signal }).lookUp(["key"], "value")[0];

    expect(performance.now() - startedAt).to.be.below(HEDGE_DELAY_MS);
  });
});
