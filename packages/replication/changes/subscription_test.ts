import { performance } from "@dnd/async";
import { expect } from "chai";
import { StaticCluster } from "../_test_utils.ts";
import { Subscription } from "./subscription.ts";

describe("Subscription", () => {
  it("waits a while for a member that only the routing table names", async () => {
    await using cluster = await StaticCluster.create(2);
    cluster.network.detach(cluster.node(1).id);

    const startedAt = performance.now();
    const subscription = new Subscription(cluster.node(0), { onReports() {}, onGap() {} });
    await subscription.started;
    subscription.end();

    expect(performance.now() - startedAt).to.be.within(1_500, 2_500);
  });
});
