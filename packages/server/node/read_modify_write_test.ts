import { expect } from "chai";
import { generateKeys, GENEROUS_TIMEOUT, TEST_TIMEOUT_MS } from "../_test_utils.ts";
import { createTestCluster, type TestCluster } from "../testing.ts";
import type { DndNode } from "./dnd_node.ts";

const READ_ALL = { r: "all", ...GENEROUS_TIMEOUT } as const;
const WRITE_ALL = { w: "all", ...GENEROUS_TIMEOUT } as const;
const TOUCH_OPTIONS = { ttlMs: 600_000, ...GENEROUS_TIMEOUT };

for (const clusterSize of [1, 5]) {
  describe(`Read-modify-write operations in a cluster of ${clusterSize}${clusterSize > 1 ? " @slow" : ""}`, function () {
    this.timeout(TEST_TIMEOUT_MS);
    let cluster: TestCluster;

    before(async () => {
      // A false suspicion could cost the majority, so use the most tolerant profile.
      cluster = await createTestCluster({ nodes: clusterSize, profile: "wan" });
    });

    after(() => cluster.close());

    /** Selects a coordinator in round-robin order. */
    function node(index: number): DndNode {
      return cluster.nodes[index % clusterSize] as DndNode;
    }

    it("never let a touch undo a concurrent delete", async () => {
      for (const [index, key] of generateKeys(50).entries()) {
        await node(0).put(key, "session", WRITE_ALL);

        await Promise.all([
          node(index).touch(key, TOUCH_OPTIONS),
          node(index * 2).delete(key, GENEROUS_TIMEOUT),
        ]);

        expect(await node(0).get(key, READ_ALL), key).to.equal(undefined);
      }
    });

    it("never let a touch undo a concurrent put", async () => {
      for (const [index, key] of generateKeys(50).entries()) {
        await node(0).put(key, "old", WRITE_ALL);

        await Promise.all([
          node(index).touch(key, TOUCH_OPTIONS),
          node(index * 2).put(key, "new", GENEROUS_TIMEOUT),
        ]);

        expect(await node(0).get(key, READ_ALL), key).to.equal("new");
      }
    });

    it("give each of 200 concurrent touches of one key its own version", async () => {
      await node(0).put("hot", "session", WRITE_ALL);

      const touches = Array.from({ length: 200 }, (_, index) => {
        return node(index).touch("hot", TOUCH_OPTIONS);
      });
      const versions = (await Promise.all(touches)).map((result) => result?.version);

      expect(new Set(versions).size).to.equal(200);
    });

    it("answer 5,000 increments from 50 clients with exactly 1 to 5,000", async () => {
      const counts: number[] = [];

      const clients = Array.from({ length: 50 }, async (_, index) => {
        for (let round = 0; round < 100; round++) {
          counts.push((await node(index).increment("counter", GENEROUS_TIMEOUT)).value);
        }
      });
      await Promise.all(clients);

      const expected = Array.from({ length: 5_000 }, (_, index) => index + 1);
      expect(counts.sort((a, b) => a - b)).to.deep.equal(expected);
    });

    it("keep all fields of 200 concurrent patches", async () => {
      const fields = generateKeys(200);

      await Promise.all(
        fields.map((field, index) => node(index).patch("cart", { [field]: 1 }, GENEROUS_TIMEOUT)),
      );

      expect(await node(0).get("cart", READ_ALL)).to.have.all.keys(fields);
    });

    it("carry the extreme amounts of an increment exactly", async () => {
      const amounts = [Number.MIN_SAFE_INTEGER, -(2 ** 32), 0, Number.MAX_SAFE_INTEGER];

      for (const [index, by] of amounts.entries()) {
        const { value } = await node(index).increment(`extreme${index}`, { by, ...WRITE_ALL });
        expect(value).to.equal(by);
      }
    });

    it("let exactly one of many conditional writes succeed", async () => {
      const { version } = await node(0).put("contended", "initial", WRITE_ALL);

      const writes = Array.from({ length: 20 }, (_, index) => {
        return node(index).put("contended", index, { ifMatch: version, ...GENEROUS_TIMEOUT });
      });
      const results = await Promise.allSettled(writes);

      expect(results.filter(({ status }) => status === "fulfilled")).to.have.length(1);
    });
  });
}
