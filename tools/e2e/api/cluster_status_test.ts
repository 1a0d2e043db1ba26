import { eventually, GENEROUS_TIMEOUT, waitUntilSettled } from "@dnd/harness";
import type { DndNode } from "@dnd/server";
import { expect } from "chai";
import { useEmbeddedNodes } from "../support/fixtures.ts";
import { memberStatus } from "../support/steps.ts";

describe("The ring status of a cluster", function () {
  const { start } = useEmbeddedNodes(this);
  let a: DndNode;
  let b: DndNode;

  beforeEach(async () => {
    a = await start("a", { name: "a", profile: "local" });
    b = await start("b", { name: "b", profile: "local", seeds: [a.gossipAddress] });
    await waitUntilSettled([a, b]);
  });

  it("counts a key on each replica, and a write only on its coordinator", async () => {
    // The write is repeated because the rate decays, and a slow member's status is omitted.
    await eventually(async () => {
      await a.put("user/1", "Jack", { w: "all", ...GENEROUS_TIMEOUT });

      const coordinator = await memberStatus(b, "a");
      const replica = await memberStatus(b, "b");
      expect(coordinator.keys).to.equal(1);
      expect(coordinator.writesPerSecond).to.be.above(0);
      expect(replica).to.include({ keys: 1, writesPerSecond: 0 });
    });
  });

  it("reports the disk use of a peer", async () => {
    await eventually(async () => {
      const { diskUsedBytes, diskAvailableBytes } = await memberStatus(b, "a");
      expect(diskUsedBytes).to.be.above(0);
      expect(diskAvailableBytes).to.be.above(0);
    });
  });

  it("names the unreachable member that blocks a bootstrap", async () => {
    // One of two replicas is not a majority, so the new node has to wait for the other one.
    await a.close();
    await start("c", { name: "c", profile: "local", seeds: [b.gossipAddress] });

    await eventually(async () => {
      const { issues } = await memberStatus(b, "c");
      const causes = issues.map(({ code, member }) => ({ code, member }));
      expect(causes).to.deep.include({ code: "peer-unreachable", member: a.id });
    });
  });
});
