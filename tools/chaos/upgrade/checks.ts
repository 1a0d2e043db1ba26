// What must work in every mix of versions, apart from the reads and writes that Porcupine checks.
// A change that adds an RPC or a field adds a check that makes nodes send it.
import assert from "node:assert/strict";
import { devNull } from "node:os";
import {
  Cluster,
  DEADLINE_MS,
  DND_BIN,
  eventually,
  fileCopyOutcomes,
  type NodeProcess,
  sample,
  startCluster,
  uuidV7,
  waitUntil,
  waitUntilSettled,
  writeBallast,
} from "@dnd/harness";
import { Redis } from "ioredis";

/** The cluster after one of its nodes has been replaced. It is settled, and under load. */
export interface Stage {
  cluster: Cluster;
  replaced: NodeProcess;
  /** Whether nodes of the older version keep the receipts of idempotency keys. */
  baselineHasReceipts: boolean;
}

const PREFIX = "fixture/";
/** Each of these keys has its own name as its value. */
const KEYS = Array.from({ length: 200 }, (_, index) => `${PREFIX}${index}`).sort();

/** Writes the keys that the checks expect, before the first node is replaced. */
export async function writeFixture({ nodes }: Cluster): Promise<void> {
  await Promise.all(KEYS.map((key) => sample(nodes).client.put(key, key, { w: "all" })));
  // With this many keys, a node that joins makes a bulk copy.
  const ballast = Array.from(
    { length: 3_000 },
    (_, index) => `{"key":"ballast/${index}","value":1}`,
  );
  await sample(nodes).client.import(ballast);
}

async function assertFixtureOnAllReplicas({ client }: NodeProcess): Promise<void> {
  // The circuit to a node that has just started may still be open.
  const values = await eventually(() =>
    Promise.all(KEYS.map((key) => client.get(key, { r: "all" }))),
  );
  assert.deepEqual(values, KEYS);
}

/** Whether the node sends `Dnd-Time`, which tells clients that they may repeat writes. */
export async function sendsClusterTime({ url }: NodeProcess): Promise<boolean> {
  const response = await fetch(`${url}/kv/${PREFIX}0`);
  await response.body?.cancel();
  return response.headers.has("dnd-time");
}

export const CHECKS: Record<string, (stage: Stage) => Promise<void>> = {
  // A quorum would hide that a node cannot call one of the others.
  async "every node reads from every replica"({ cluster }) {
    await Promise.all(cluster.nodes.map(assertFixtureOnAllReplicas));
  },

  async "every node exports at quorum"({ cluster }) {
    for (const { client } of cluster.nodes) {
      const keys: string[] = [];
      for await (const line of client.export({ prefix: PREFIX, r: "quorum" })) {
        if ("key" in line) {
          keys.push(line.key);
        }
      }
      assert.deepEqual(keys.sort(), KEYS);
    }
  },

  async "every node imports, counts, lists and flushes a database"({ cluster }) {
    // A database that fits on one page would be listed instead of counted.
    const lines = Array.from({ length: 1100 }, (_, index) =>
      JSON.stringify({ key: `redis/0/key${index}`, value: "1" }),
    );

    for (const { client, redisUrl } of cluster.nodes) {
      const redis = new Redis(redisUrl);
      try {
        assert.equal((await client.import(lines)).imported, lines.length);
        assert.equal((await redis.keys("*")).length, lines.length);
        assert.equal(await redis.del("key0"), 1);
        assert.equal(await redis.dbsize(), lines.length - 1);
        assert.deepEqual(await redis.keys("*y777"), ["key777"]);
        await client.deletePrefix("redis/0/key2", { w: "quorum" });
        await redis.flushdb();
        assert.equal(await redis.dbsize(), 0);
      } finally {
        redis.disconnect();
      }
    }
  },

  async "every node watches a write to all replicas"({ cluster, replaced }) {
    for (const { client } of cluster.nodes) {
      const key = `watched/${crypto.randomUUID()}`;
      const { watchCursor } = await client.list({ prefix: key, watch: true });
      await replaced.client.put(key, 1, { w: "all" });

      const signal = AbortSignal.timeout(DEADLINE_MS);
      const changes = client.watch({ key, after: watchCursor, signal });
      const first = await changes.next();
      await changes.return?.();
      assert(first.done !== true && first.value.type === "put", `No change of ${key} arrived`);
    }
  },

  async "nodes offer to repeat writes only if all members keep receipts"(stage) {
    const { nodes } = stage.cluster;
    const capable = nodes.filter(({ bin }) => bin === DND_BIN || stage.baselineHasReceipts);
    const key = `repeated/${crypto.randomUUID()}`;
    const request = { method: "POST", headers: { "idempotency-key": uuidV7() } };

    for (const node of capable) {
      const increment = () => fetch(`${node.url}/increment/${key}`, request);

      if (capable.length === nodes.length) {
        await waitUntil(`${node.name} sends Dnd-Time`, () => sendsClusterTime(node));
        const response = await increment();
        assert.deepEqual([response.status, await response.text()], [200, "1"]);
        assert.equal(await node.client.get(key, { r: "quorum" }), 1);
      } else {
        assert(!(await sendsClusterTime(node)), `${node.name} sends Dnd-Time in a mixed cluster`);
        const response = await increment();
        const { code } = (await response.json()) as { code?: string };
        assert.deepEqual([response.status, code], [409, "outdated"]);
        assert.equal(await node.client.get(key, { r: "quorum" }), undefined);
      }
    }
  },

  async "a node of the other version joins, copies partitions and leaves"({ cluster, replaced }) {
    const other = cluster.nodes.find(({ bin }) => bin !== replaced.bin);
    // Once in each direction covers a joining node of each version.
    if (other === undefined || replaced !== cluster.nodes[0]) {
      return;
    }

    const node = await cluster.addNode({ bin: other.bin });
    await waitUntilSettled(cluster.nodes);
    const { items } = await node.client.list({ prefix: PREFIX, limit: KEYS.length });
    assert.deepEqual(
      items.map(({ key }) => key),
      KEYS,
    );

    await cluster.removeNode(node);
    await waitUntilSettled(cluster.nodes);
  },

  async "a large node fills an empty one of the other version"({ cluster, replaced }) {
    const other = cluster.nodes.find(({ bin }) => bin !== replaced.bin);
    if (other === undefined || replaced !== cluster.nodes[0]) {
      return;
    }

    // Use a separate cluster, because this much data would slow down all the other checks.
    await using pair = new Cluster({ flags: ["--profile=local"] });
    const source = pair.define("source", { bin: replaced.bin, logFile: devNull });
    const receiver = pair.define("receiver", { bin: other.bin, logFile: devNull });
    await startCluster([source]);
    const values = await writeBallast(source);
    await receiver.start([source]);
    await waitUntilSettled([source, receiver]);

    // Files are used if both versions can. Otherwise keys are, without a failed attempt.
    assert.deepEqual(
      fileCopyOutcomes(receiver).filter((outcome) => outcome !== "installed"),
      [],
    );
    await source.stop();
    for (const [key, value] of values) {
      const copy = await receiver.client.get<Uint8Array>(key, { r: "one" });
      assert(copy !== undefined && value.equals(copy), `${key} was not copied`);
    }
  },
};
