import type { DndError } from "@dnd/api";
import { expect } from "chai";
import { GENEROUS_TIMEOUT, TEST_TIMEOUT_MS, waitUntil } from "../_test_utils.ts";
import { createNode } from "./create_node.ts";
import type { DndNode } from "./dnd_node.ts";

const QUORUM = { r: "quorum", w: "quorum", ...GENEROUS_TIMEOUT } as const;

describe("A node that leaves under load", function () {
  this.timeout(TEST_TIMEOUT_MS);
  const nodes: DndNode[] = [];
  afterEach(() => Promise.all(nodes.splice(0).map((node) => node.close())));

  /** Increments counters through a leaving node, each until its first error. */
  async function leaveClusterOf(size: number) {
    while (nodes.length < size) {
      nodes.push(
        await createNode({ ephemeral: true, seeds: nodes.map((node) => node.gossipAddress) }),
      );
    }
    const [staying, leaving] = nodes as [DndNode, DndNode];
    await Promise.all(nodes.map((node) => node.ready(GENEROUS_TIMEOUT)));
    await waitUntil("all are in sync", async () => (await staying.ring()).pendingPartitions === 0);

    const writers = [..."abcdefgh"].map(async (key) => {
      for (let acknowledged = 0; ; acknowledged++) {
        try {
          await leaving.increment(key, QUORUM);
        } catch (error) {
          const stored = (await staying.get<number>(key, QUORUM)) ?? 0;
          return { acknowledged, stored, error: error as DndError };
        }
      }
    });
    await leaving.leave();
    return Promise.all(writers);
  }

  it("completes the requests that it has begun, and refuses the others without effect", async () => {
    for (const { acknowledged, stored, error } of await leaveClusterOf(4)) {
      expect(error, error.message).to.include({ code: "closed", outcome: "not-applied" });
      expect(stored).to.equal(acknowledged);
    }
  });

  // A request that began with a quorum of two can fail once a single replica remains.
  it("loses no acknowledged write if fewer members than a quorum remain", async () => {
    for (const { acknowledged, stored, error } of await leaveClusterOf(2)) {
      expect(stored - acknowledged).to.be.within(0, error.outcome === "not-applied" ? 0 : 1);
    }
  });
});
