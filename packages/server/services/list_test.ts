import assert from "node:assert/strict";
import { join } from "node:path";
import type { KeyValue } from "@dnd/api";
import { createClient } from "@dnd/client";
import { expect } from "chai";
import { TEST_TIMEOUT_MS, waitUntil } from "../_test_utils.ts";
import { runInProcess, useTemporaryDirectory } from "../cli/_test_utils.ts";
import { createNode } from "../node/create_node.ts";
import type { DndNode } from "../node/dnd_node.ts";
import { createTestCluster, type TestCluster } from "../testing.ts";

describe("DndNode.list", () => {
  let cluster: TestCluster;
  let node: DndNode;

  // With one replica per key, every listing has to merge the keys of both nodes.
  async function startCluster(): Promise<void> {
    cluster = await createTestCluster({ nodes: 2, replicas: 1 });
    [node] = cluster.nodes as [DndNode];
  }

  describe("with large values", () => {
    const KEY_COUNT = 12;
    const VALUE_BYTES = 900_000;

    before(async () => {
      await startCluster();
      for (let index = 0; index < KEY_COUNT; index++) {
        await node.put(`key${index}`, new Uint8Array(VALUE_BYTES));
      }
    });
    after(() => cluster.close());

    it("returns every key and its size if values are not requested", async () => {
      const { items } = await node.list();

      expect(items.map(({ size }) => size)).to.deep.equal(Array(KEY_COUNT).fill(VALUE_BYTES));
    });

    it("ends the page early if values are requested", async () => {
      const { items } = await node.list({ values: true });

      expect(items.length).to.be.lessThan(KEY_COUNT);
      expect(items[0]?.value).to.have.length(VALUE_BYTES);
    });
  });

  describe("with a delimiter", () => {
    // A few common prefixes that span several fetches, and many that have a single key.
    const keyCounts = [1, 700, 2, 40].concat(Array<number>(90).fill(1));
    const commonPrefixes = keyCounts.map((_, index) => `f${index}/`);
    const nestedKeys = keyCounts.flatMap((count, index) =>
      Array.from({ length: count }, (_, suffix) => `f${index}/${suffix}`),
    );
    const topLevelKeys = ["a", "f1", "f10", "f1x", "z"];

    before(async () => {
      await startCluster();
      const keys = [...nestedKeys, ...topLevelKeys];
      await node.batch(keys.map((key) => ({ op: "put", key, value: key })));
    });
    after(() => cluster.close());

    for (const limit of [1, 7, 99, 1000]) {
      it(`returns each key and common prefix once, in order, in pages of ${limit}`, async () => {
        const listed: string[] = [];
        let cursor: string | undefined;
        do {
          const page = await node.list({ delimiter: "/", limit, cursor });
          const keys = page.items.map(({ key }) => key);
          listed.push(...keys.concat(page.prefixes).sort());
          cursor = page.cursor;
        } while (cursor !== undefined);

        expect(listed).to.deep.equal([...topLevelKeys, ...commonPrefixes].sort());
      });
    }
  });
});

describe("lists and prefix deletes without a quorum", function () {
  this.timeout(TEST_TIMEOUT_MS);
  const directory = useTemporaryDirectory();
  const noQuorum = { code: "quorum-unavailable" };
  let node: DndNode;
  let url: string;

  before(async () => {
    const start = (name: string, seeds: string[]) =>
      createNode({
        profile: "local",
        port: 0,
        http: {},
        dataDir: join(directory(), name),
        seeds,
        onDegraded() {},
      });
    node = await start("node", []);
    url = `http://${node.httpAddress}`;
    await using peer = await start("peer", [node.gossipAddress]);
    await waitUntil("both nodes are in sync", async () => {
      const { members, partitions } = await peer.ring();
      return members.filter(({ inSync }) => inSync === partitions).length === 2;
    });
  });
  after(() => node.close());

  const apis: Record<string, () => KeyValue> = {
    embedded: () => node,
    client: () => createClient({ urls: [url], onDegraded() {} }),
  };
  for (const [name, api] of Object.entries(apis)) {
    for (const level of ["quorum", "all", 2] as const) {
      it(`fail at ${level}, although this node has no such key (${name})`, async () => {
        await assert.rejects(api().deletePrefix("none/", { w: level }), noQuorum);
        await assert.rejects(api().list({ r: level }), noQuorum);
        await assert.rejects(api().entries({ r: level }).next(), noQuorum);
      });
    }

    it(`by default, list what is left, but delete only at one (${name})`, async () => {
      await node.put("user/1", 1);

      await assert.rejects(api().deletePrefix("user/"), noQuorum);
      await assert.rejects(api().deletePrefix("user/", { w: "prefer-quorum" }), noQuorum);
      expect(await node.list()).to.nested.include({ "items[0].key": "user/1", degraded: true });
      expect((await node.entries().next()).value).to.include({ key: "user/1", degraded: true });
      expect(await api().deletePrefix("user/", { w: "one" })).to.equal(1);
    });
  }

  it("refuses a backup at prefer-quorum", async () => {
    await assert.rejects(node.export({ r: "prefer-quorum" }).next(), noQuorum);
  });

  for (const command of ["del none/ --prefix", "ls --json", "ls --values"]) {
    it(`fail in dnd ${command}`, async () => {
      const result = await runInProcess(`${command} --consistency quorum --url ${url}`);
      expect(result).to.include({ exitCode: 1 });
    });
  }
});
