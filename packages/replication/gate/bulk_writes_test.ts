import { sleep } from "@dnd/async";
import { expect } from "chai";
import { patiently, put, StaticCluster, textEntry } from "../_test_utils.ts";
import { paceWrites } from "./bulk_writes.ts";

describe("paceWrites", () => {
  for (const share of [1, 0.25]) {
    it(`keeps to a share of ${share} on a replica that the writes do not wait for`, async () => {
      await using cluster = await StaticCluster.create(3);
      Object.defineProperty(cluster.node(2).pacer, "share", { value: share });
      const node = { ...cluster.node(0), priority: "unpaced" as const };

      const startedAt = performance.now();
      await paceWrites(node, () =>
        Promise.all([put(node, textEntry("k", "1"), patiently()), sleep(40)]),
      );
      expect(performance.now() - startedAt).to.be.closeTo(40 / share, 20);
    });
  }

  it("does not pause in proportion to a long wait for its peers", async () => {
    await using cluster = await StaticCluster.create(3);
    Object.defineProperty(cluster.node(2).pacer, "share", { value: 0.1 });
    const node = { ...cluster.node(0), priority: "unpaced" as const };

    const startedAt = performance.now();
    await paceWrites(node, () =>
      Promise.all([put(node, textEntry("k", "1"), patiently()), sleep(1_000)]),
    );
    expect(performance.now() - startedAt).to.be.closeTo(1_450, 20);
  });

  it("lets other tasks go on while a batch waits for its peers", async () => {
    await using cluster = await StaticCluster.create(1);
    const { pacer } = cluster.node(0);
    Object.defineProperty(pacer, "share", { value: 0.5 });

    const batch = paceWrites(cluster.node(0), () => sleep(1_000)).then(() => "batch");
    expect(await Promise.race([batch, pacer.run(async () => "other")])).to.equal("other");
    await batch;
  });
});
