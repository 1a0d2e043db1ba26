import type { BatchOperation, KeyValue } from "@dnd/api";
import { keyValueContract } from "@dnd/api/contract";
import { createClient } from "@dnd/client";
import { expect } from "chai";
import { DEADLINE_MS, generateKeys, GENEROUS_TIMEOUT, TEST_TIMEOUT_MS } from "../_test_utils.ts";
import { createTestCluster, type TestCluster } from "../testing.ts";
import type { DndNode } from "./dnd_node.ts";

const IMPLEMENTATIONS: Record<string, (node: DndNode, cluster: TestCluster) => KeyValue> = {
  "an embedded node": (node) => node,
  "the HTTP client": (node) => {
    return createClient({ urls: [`http://${node.httpAddress}`], timeoutMs: DEADLINE_MS });
  },
  "the HTTP client without automatic batching": (node) => {
    const urls = [`http://${node.httpAddress}`];
    return createClient({ urls, timeoutMs: DEADLINE_MS, autoBatch: false });
  },
  "a routing HTTP client": (_, { nodes }) => {
    const urls = nodes.map(({ httpAddress }) => `http://${httpAddress}`).reverse();
    return createClient({ urls, timeoutMs: DEADLINE_MS, consistency: "quorum", inOrder: true });
  },
};

/** Too large to be sent with its change event, so the watcher's node has to fetch it. */
const LARGE_VALUE = "x".repeat(2000);

for (const [name, connect] of Object.entries(IMPLEMENTATIONS)) {
  describe(`A cluster of five nodes, used through ${name} @slow`, function () {
    this.timeout(TEST_TIMEOUT_MS);
    let cluster: TestCluster;
    let otherNode: DndNode;
    let dnd: KeyValue;

    before(async () => {
      // No node fails here, so use the profile that is least likely to suspect a slow one.
      cluster = await createTestCluster({ nodes: 5, profile: "wan", http: {} });
      otherNode = cluster.nodes[0] as DndNode;
      dnd = connect(cluster.nodes[4] as DndNode, cluster);
    });

    after(() => cluster.close());

    async function putEach(values: ReadonlyMap<string, string>): Promise<void> {
      for (const [key, value] of values) {
        await otherNode.put(key, value, GENEROUS_TIMEOUT);
      }
    }

    for (const [size, padding] of Object.entries({ small: "", large: LARGE_VALUE })) {
      it(`delivers each ${size} value exactly once to a watcher on another node`, async () => {
        const prefix = `${size}/`;
        const written = new Map(generateKeys(100).map((key) => [prefix + key, key + padding]));
        const { watchCursor } = await dnd.list({ watch: true });
        const writing = putEach(written);

        const received: [key: string, value: unknown][] = [];
        for await (const change of dnd.watch({ prefix, values: true, after: watchCursor })) {
          if (change.type !== "put") {
            expect.fail(`Expected only puts, but received a ${change.type}`);
          }

          received.push([change.key, change.value]);
          if (received.length === written.size) {
            break;
          }
        }
        await writing;

        expect(new Map(received)).to.deep.equal(written);
      });
    }

    it("delivers only the successor of a large value that has been overwritten", async () => {
      const { watchCursor } = await dnd.list({ watch: true });
      await otherNode.put("hot", `${LARGE_VALUE}1`, { w: "all", ...GENEROUS_TIMEOUT });
      await otherNode.put("hot", `${LARGE_VALUE}2`, { w: "all", ...GENEROUS_TIMEOUT });

      const changes = dnd.watch({ key: "hot", values: true, after: watchCursor });
      const first = await changes.next();
      // A duplicate of the successor would arrive before this delete.
      await otherNode.delete("hot", GENEROUS_TIMEOUT);
      const second = await changes.next();
      await changes.return?.();

      expect(first.value).to.include({ type: "put", value: `${LARGE_VALUE}2` });
      expect(second.value).to.include({ type: "delete" });
    });

    it("reports a write as applied after a batch has reached its response limit", async () => {
      const key = "megabyte";
      await dnd.put(key, "x".repeat(1_000_000), { w: "all", ...GENEROUS_TIMEOUT });
      const reads = Array.from({ length: 17 }, (): BatchOperation => ({ op: "get", key }));

      const results = await dnd.batch([...reads, { op: "delete", key }], GENEROUS_TIMEOUT);

      const lastStatuses = results.slice(-3).map(({ status }) => status);
      expect(lastStatuses).to.deep.equal([200, 413, 204]);
    });

    keyValueContract(name, async () => dnd);
  });
}
