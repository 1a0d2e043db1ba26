import { mock } from "node:test";
import { sleep } from "@dnd/async";
import { partitionOf } from "@dnd/protocol";
import { expect } from "chai";
import { blackhole, LiveCluster, type LiveNode } from "../_test_utils.ts";
import { ConcurrencyLimits } from "./concurrency_limits.ts";

describe("Gate", () => {
  afterEach(() => mock.reset());

  it("takes a transaction as blocked if any of its keys is, and not only the first", async () => {
    await using cluster = new LiveCluster();
    const [node, ...peers] = (await cluster.addBalanced(5)) as [LiveNode, ...LiveNode[]];
    await sleep(3_000);
    const { coordinator, membership } = node.replicator;
    const downIds = peers.slice(0, 2).map(({ id }) => id);
    const lacksMajority = (key: string) =>
      downIds.every((id) => membership.preferenceList(partitionOf(key)).includes(id));
    const keys = Array.from({ length: 100 }, (_, index) => `key/${index}`);
    const healthy = keys.filter((key) => !lacksMajority(key)).slice(0, 2);
    const runs = mock.method(ConcurrencyLimits.prototype, "shareOf").mock;

    await coordinator.readKeys(healthy);
    await coordinator.readKeys([...healthy, ...keys.filter(lacksMajority)]);
    downIds.forEach((id) => cluster.network.update(id, { isAlive: false }));

    const areBlocked = runs.calls.map((call) => call.arguments[1]?.isBlocked("running"));
    expect(areBlocked).to.deep.equal([false, true]);
  });

  it("answers a cached read at the level one while other reads are stuck", async () => {
    await using cluster = new LiveCluster();
    const [{ replicator, map }] = (await cluster.addBalanced(1)) as [LiveNode];
    await sleep(3_000);
    await map.set("name", "Jack");
    const { peek } = Object.getPrototypeOf(map.reader) as typeof map.reader;
    mock.method(map.reader, "peek", (key: string) =>
      key === "name" ? peek.call(map.reader, key, "entry") : undefined,
    );
    mock.method(map.reader, "isCached", (key: string) => key === "name");
    mock.method(map.reader, "read", blackhole);
    const get = (key: string) => replicator.coordinator.execute({ op: "get", key }, { r: "one" });
    const stuck = Promise.allSettled(Array.from({ length: 200 }, (_, index) => get(`${index}`)));
    await sleep(10);

    const startedAt = performance.now();
    expect(await get("name")).to.have.property("key", "name");
    expect(performance.now() - startedAt).to.be.below(10);
    await stuck;
  });
});
