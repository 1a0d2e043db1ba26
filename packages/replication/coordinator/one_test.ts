import { mock } from "node:test";
import { performance } from "@dnd/async";
import { expect } from "chai";
import { patiently, StaticCluster, WITHOUT_CACHE } from "../_test_utils.ts";
import { HEDGE_DELAY_MS } from "./exchange/exchange.ts";
import { lookUp } from "./lookup.ts";

describe("The level one", () => {
  afterEach(() => mock.reset());

  it("turns to a peer sooner than usual if the local disk is known to be stalled", async () => {
    await using cluster = await StaticCluster.create(3, 3, WITHOUT_CACHE);
    const node = cluster.node(0);
    mock.getter(node.map.writer, "isStalled", () => true);
    mock.method(node.localReplica, "read", () => new Promise(() => {}));

    const startedAt = performance.now();
    await lookUp(node, "key", "value", { level: "one", signal: patiently().signal });

    expect(performance.now() - startedAt).to.be.below(HEDGE_DELAY_MS);
  });
});
