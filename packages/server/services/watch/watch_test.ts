import type { Change } from "@dnd/api";
import { expect } from "chai";
import { createNode } from "../../node/create_node.ts";
import type { DndNode } from "../../node/dnd_node.ts";
import { createTestCluster, type TestCluster } from "../../testing.ts";

const WATCH_TIMEOUT_MS = 60_000;

function numberedKeys(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}${index}`);
}

/** Reads `count` events, and describes each as "<type> <key>" or "reset <reason>". */
async function takeEvents(watch: AsyncIterable<Change>, count: number): Promise<string[]> {
  const events: string[] = [];
  for await (const event of watch) {
    events.push(`${event.type} ${event.type === "reset" ? event.reason : event.key}`);
    if (events.length === count) {
      break;
    }
  }
  return events;
}

describe("DndNode.watch", () => {
  let signal: AbortSignal;
  beforeEach(() => {
    signal = AbortSignal.timeout(WATCH_TIMEOUT_MS);
  });

  describe("in a cluster with more nodes than replicas", () => {
    let cluster: TestCluster;
    const nodeAt = (index: number) => cluster.nodes[index] as DndNode;

    before(async () => {
      cluster = await createTestCluster({ nodes: 4, replicas: 3 });
    });
    after(() => cluster.close());

    it("reports every change once, including keys that the node does not store", async () => {
      const keys = numberedKeys("key", 20);
      const { watchCursor } = await nodeAt(0).list({ watch: true });

      for (const [index, key] of keys.entries()) {
        const coordinator = nodeAt(1 + (index % 3));
        await coordinator.put(key, index);
      }
      await nodeAt(1).delete("key0");

      const expected = [...keys.map((key) => `put ${key}`), "delete key0"];
      const watch = nodeAt(0).watch({ after: watchCursor, values: true, signal });
      expect(await takeEvents(watch, expected.length)).to.have.members(expected);
    });

    it("starts with a reset if the cursor is from another node", async () => {
      const { watchCursor } = await nodeAt(1).list({ watch: true });

      const [event] = await takeEvents(nodeAt(0).watch({ after: watchCursor, signal }), 1);

      expect(event).to.match(/^reset /);
    });
  });

  describe("while a node joins", () => {
    const newKeys = numberedKeys("new", 300);
    const expected = newKeys.map((key) => `put ${key}`);
    let cluster: TestCluster;
    let seed: DndNode;

    beforeEach(async () => {
      cluster = await createTestCluster({ nodes: 2, replicas: 1 });
      [seed] = cluster.nodes as [DndNode];
      for (const key of numberedKeys("old", 20)) {
        await seed.put(key, 1);
      }
    });
    afterEach(() => cluster.close());

    function startJoiningNode(): Promise<DndNode> {
      return createNode({
        ephemeral: true,
        profile: "local",
        replicas: 1,
        seeds: [seed.gossipAddress],
      });
    }

    async function writeNewKeys(node: DndNode): Promise<void> {
      await node.ready();
      for (const key of newKeys) {
        await node.put(key, 1);
      }
    }

    it("reports the writes of the new node to an existing watcher", async () => {
      const { watchCursor } = await seed.list({ watch: true });

      await using joiningNode = await startJoiningNode();
      await writeNewKeys(joiningNode);

      const watch = seed.watch({ after: watchCursor, signal });
      expect(await takeEvents(watch, expected.length)).to.have.members(expected);
    });

    it("does not report bootstrapped keys to a watcher on the new node", async () => {
      await using joiningNode = await startJoiningNode();

      const events = takeEvents(joiningNode.watch({ signal }), expected.length);
      await writeNewKeys(joiningNode);

      expect(await events).to.have.members(expected);
    });
  });
});
