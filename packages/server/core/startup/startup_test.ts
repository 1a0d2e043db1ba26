import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { useTemporaryDirectory } from "../../cli/_test_utils.ts";
import { createNode } from "../../node/create_node.ts";
import type { DndNode } from "../../node/dnd_node.ts";
import { createTestCluster } from "../../testing.ts";

const LONG_TIMEOUT = { timeoutMs: 60_000 };
const UNREACHABLE_SEEDS = ["127.0.0.1:1"];

describe("requests during startup", () => {
  describe("on a standalone node", () => {
    let dataDir: string;
    beforeEach(async () => {
      dataDir = await mkdtemp(join(tmpdir(), "dnd-test-"));
    });
    afterEach(() => rm(dataDir, { recursive: true }));

    /** Sends a list, a read and a conditional write at once, and returns the listed keys. */
    async function sendFirstRequests(node: DndNode): Promise<string[]> {
      const [page, absentValue] = await Promise.all([
        node.list({ prefix: "key" }),
        node.get("absent"),
        node.put("lock", 1, { ifNoneMatch: "*" }),
      ]);
      assert.equal(absentValue, undefined);
      return page.items.map(({ key }) => key);
    }

    it("succeed on the first start", async () => {
      await using node = await createNode({ dataDir });

      assert.deepEqual(await sendFirstRequests(node), []);
    });

    it("see the existing keys after a restart", async () => {
      await using original = await createNode({ dataDir });
      await original.put("key1", 1);
      await original.close();

      await using restarted = await createNode({ dataDir });

      assert.deepEqual(await sendFirstRequests(restarted), ["key1"]);
    });
  });

  it("see existing keys and their own writes on a joining node @slow", async () => {
    await using cluster = await createTestCluster({ nodes: 4 });
    await cluster.nodes[0]?.put("old", 1, { w: "all" });
    const seeds = cluster.nodes.map(({ gossipAddress }) => gossipAddress);
    await using node = await createNode({ ephemeral: true, profile: "local", seeds });

    const writeAndReadBack = async (key: string) => {
      for (let value = 0; value < 10; value++) {
        await node.put(key, value, LONG_TIMEOUT);
        assert.equal(await node.get(key, LONG_TIMEOUT), value);
      }
    };
    const [page] = await Promise.all([
      node.list({ prefix: "old", ...LONG_TIMEOUT }),
      ...Array.from({ length: 30 }, (_, index) => writeAndReadBack(`key${index}`)),
    ]);

    assert.equal(page.items.length, 1);
  });

  describe("while the seeds are unreachable", () => {
    let node: DndNode;
    beforeEach(async () => {
      node = await createNode({ ephemeral: true, seeds: UNREACHABLE_SEEDS });
    });
    afterEach(() => node.close());

    it("stop waiting at their deadline", async () => {
      const put = node.put("a", 1, { ifNoneMatch: "*", timeoutMs: 50 });

      await assert.rejects(put, { code: "not-ready", outcome: "not-applied" });
    });

    it("stop waiting when the node closes", async () => {
      const get = node.get("a", LONG_TIMEOUT);

      await Promise.all([assert.rejects(get, { code: "closed" }), node.close()]);
    });
  });
});

describe("a node on Bun", () => {
  const directory = useTemporaryDirectory();
  const refusal = { code: "invalid-argument", message: /on Bun/ };
  afterEach(() => void Reflect.deleteProperty(process.versions, "bun"));

  it("starts only without seeds", async () => {
    process.versions["bun"] = "1.0.0";
    await using node = await createNode({ ephemeral: true });

    await assert.rejects(createNode({ ephemeral: true, seeds: [node.gossipAddress] }), refusal);
  });

  it("refuses a data directory that has peers", async () => {
    const dataDir = join(directory(), "founder");
    await using founder = await createNode({ profile: "local", dataDir });
    await using peer = await createNode({
      profile: "local",
      dataDir: join(directory(), "peer"),
      seeds: [founder.gossipAddress],
    });
    await peer.ready();
    await founder.close();
    process.versions["bun"] = "1.0.0";

    await assert.rejects(createNode({ dataDir }), refusal);
  });
});
