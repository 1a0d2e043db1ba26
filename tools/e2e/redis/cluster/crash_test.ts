import type { NodeProcess } from "@dnd/harness";
import { useLoadedCluster } from "./_test_load.ts";

describe("Redis Cluster clients whose only seed is killed", function () {
  const fixture = useLoadedCluster(this);

  it("fail over, lose no acknowledged write, and use the seed again once it returns", async () => {
    const { cluster, load } = fixture;
    const [seed, survivor] = cluster.nodes as [NodeProcess, NodeProcess];

    await seed.kill();
    await load.waitForRecovery();
    await load.expectNoLoss(survivor);

    await seed.start();
    await load.waitForSpread(cluster.nodes);
  });
});
