import { expect } from "chai";
import { fill, patiently, StaticCluster } from "../../_test_utils.ts";
import { ALL_PARTITIONS } from "../../placement/partition_set.ts";
import { listQuorum } from "./list.ts";

describe("listQuorum", () => {
  it("does not end the list if this node gets in sync while it waits for the pacer", async () => {
    await using cluster = await StaticCluster.create(1);
    const node = cluster.node(0);
    const { map, pacer, placement } = node;
    await fill(map, 3);
    await placement.markOutOfSync(ALL_PARTITIONS);
    const run = pacer.run.bind(pacer);
    pacer.run = (slice, options) => {
      placement.transition("finishBootstrap", ALL_PARTITIONS);
      return run(slice, options);
    };

    const request = { prefix: "", after: "", limit: 100, includeValues: true };
    const page = await listQuorum({ ...node, priority: "paced" }, request, patiently().signal);

    expect(page.entries[0]?.key).to.equal("user/0");
    expect(page.nextCursor).to.equal(page.entries.at(-1)?.key);
  });
});
