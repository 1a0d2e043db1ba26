import { EventEmitter } from "node:events";
import { mock } from "node:test";
import type { Change, Synced } from "@dnd/api";
import { sleep } from "@dnd/async";
import type { ChangeFeed } from "@dnd/replication";
import { VersionedMap } from "@dnd/store";
import { expect } from "chai";
import { createNode } from "../../node/create_node.ts";
import type { DndNode } from "../../node/dnd_node.ts";
import { createTestCluster, type TestCluster } from "../../testing.ts";

const WATCH_TIMEOUT_MS = 60_000;

function numberedKeys(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}${index}`);
}

/** Reads `count` events, and describes each by its type, and its key or reason. */
async function takeEvents(watch: AsyncIterable<Change | Synced>, count: number): Promise<string[]> {
  const events: string[] = [];
  for await (const event of watch) {
    const detail = "key" in event ? event.key : "reason" in event ? event.reason : "";
    events.push(`${event.type} ${detail}`.trimEnd());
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

  describe("after a list, while only one replica has stored a write", () => {
    let cluster: TestCluster;
    let feeds: ChangeFeed[];
    let slowMaps: Set<unknown>;
    let onDisk: Promise<void> | undefined;

    before(async () => {
      const opens = mock.method(VersionedMap, "open").mock;
      const listens = mock.method(EventEmitter.prototype, "on").mock;
      cluster = await createTestCluster({ consistency: "one" });
      const gapListens = listens.calls.filter((call) => call.arguments[0] === "gap");
      feeds = gapListens.map((call) => call.this as ChangeFeed);
      listens.restore();
      const opened = opens.calls.slice(1).map(({ result }) => Promise.resolve(result));
      slowMaps = new Set(await Promise.all(opened));

      const merge = Reflect.get(VersionedMap.prototype, "merge");
      const mergeLate: typeof merge = async function (this: VersionedMap, ...args) {
        await (slowMaps.has(this) ? onDisk : undefined);
        return merge.apply(this, args);
      };
      mock.method(VersionedMap.prototype, "merge", mergeLate);
    });
    after(async () => {
      mock.reset();
      await cluster.close();
    });

    /** Starts a write of which `node` has heard on return. The returned function completes it. */
    async function startWrite(node: DndNode, key: string, value = "") {
      const [fast] = cluster.nodes as [DndNode];
      const { watchCursor } = await node.list({ prefix: key, watch: true });
      let flush = () => {};
      onDisk = new Promise((resolve) => (flush = resolve));
      const written = fast.put(key, value, { w: "all" });
      await takeEvents(node.watch({ key, after: watchCursor, signal }), 1);

      return async () => {
        flush();
        await written;
      };
    }

    for (const r of ["one", "prefer-quorum"] as const) {
      for (const hasGap of [false, true]) {
        const situation = hasGap ? `${r}, after a reset` : r;
        it(`has the write in the list or in the watch, at ${situation}`, async () => {
          const [fast, ...slow] = cluster.nodes as [DndNode, ...DndNode[]];
          for (const [index, node] of slow.entries()) {
            const prefix = `${r}/${hasGap}/${index}/`;
            const finishWrite = await startWrite(node, `${prefix}racing`);
            if (hasGap) {
              feeds.forEach((feed) => feed.emit("gap"));
            }

            const { items, watchCursor } = await node.list({ prefix, r, watch: true });
            await finishWrite();
            await fast.put(`${prefix}later`, 1);

            const watch = node.watch({ prefix, after: watchCursor, signal });
            const listed = items.map(({ key }) => `put ${key}`);
            expect([...listed, ...(await takeEvents(watch, 1))]).to.include(`put ${prefix}racing`);
          }
        });
      }
    }

    it("is reset only once if the replica with the value has become unreachable", async () => {
      const [, node] = cluster.nodes as [DndNode, DndNode];
      const key = "unavailable";
      const finishWrite = await startWrite(node, key, "x".repeat(10_000));
      const fetchEntry = mock.method(feeds[1] as ChangeFeed, "fetchEntry", () =>
        Promise.resolve(undefined),
      );
      const listAndWatch = async () => {
        const { watchCursor } = await node.list({ prefix: key, watch: true });
        return node.watch({ key, values: true, after: watchCursor, signal });
      };

      const first = await takeEvents(await listAndWatch(), 1);
      const second = takeEvents(await listAndWatch(), 1);
      await sleep(50);
      fetchEntry.mock.restore();
      await finishWrite();

      expect(first[0]).to.match(/^reset /);
      expect(await second).to.deep.equal([`put ${key}`]);
    });

    it("starts with the keys of a majority, although the node reads at one", async () => {
      const [fast, behind] = cluster.nodes as [DndNode, DndNode];
      const [behindMap, otherMap] = slowMaps;
      slowMaps = new Set([behindMap]);
      let flush = () => {};
      onDisk = new Promise((resolve) => (flush = resolve));
      await fast.put("missed", 1, { w: "quorum" });

      const events = await takeEvents(behind.watch({ key: "missed", initial: true, signal }), 1);
      flush();
      slowMaps.add(otherMap);

      expect(events).to.deep.equal(["put missed"]);
    });
  });

  describe("with initial", () => {
    it("keeps a copy of several pages right while the keys change", async () => {
      await using cluster = await createTestCluster({ nodes: 4 });
      const [watcher, writer] = cluster.nodes as [DndNode, DndNode];
      const keys = numberedKeys("flag/", 1_500);
      for (const part of [keys.slice(0, 750), keys.slice(750)]) {
        await writer.batch(part.map((key) => ({ op: "put", key, value: 0 })));
      }
      const writes = (async () => {
        for (const [index, key] of keys.filter((_, position) => position % 25 === 0).entries()) {
          await (index % 2 === 0 ? writer.put(key, 1) : writer.delete(key));
        }
        await sleep(100);
        await writer.put("flag/done", 1);
      })();

      const copy = new Map<string, unknown>();
      let isSynced = false;
      for await (const change of watcher.watch({ values: true, initial: true, signal })) {
        isSynced ||= change.type === "synced";
        if (change.type === "put") {
          copy.set(change.key, change.value);
        } else if (change.type === "delete") {
          copy.delete(change.key);
        }
        if (isSynced && copy.has("flag/done")) {
          break;
        }
      }
      await writes;

      const stored = new Map<string, unknown>();
      for await (const { key, value } of writer.entries({ values: true })) {
        stored.set(key, value);
      }
      expect(copy).to.deep.equal(stored);
    });

    it("refuses a key that cannot exist before it starts", async () => {
      await using node = await createNode({ ephemeral: true, http: {} });
      const query = `key=${"k".repeat(3_000)}&initial=true`;

      const response = await fetch(`http://${node.httpAddress}/watch?${query}`, { signal });

      expect(response.ok).to.equal(false);
      expect(await response.json()).to.include({ code: "key-too-large" });
    });

    it("starts again if its reader is so slow that changes are dropped", async () => {
      await using node = await createNode({ ephemeral: true });
      await node.put("a", 1);
      const watch = node.watch({ initial: true, signal });
      await watch.next();

      for (let round = 0; round < 11; round++) {
        await node.batch(
          Array.from({ length: 1000 }, (_, index) => ({ op: "delete", key: `b${index}` })),
        );
      }

      const types = [];
      for await (const { type } of watch) {
        if (types.push(type) === 4) {
          break;
        }
      }
      expect(types).to.deep.equal(["synced", "reset", "put", "synced"]);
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
