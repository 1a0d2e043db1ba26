// What must work in every mix of versions, apart from the reads and writes that Porcupine checks.
// A change that adds an RPC or a field adds a check that makes nodes send it.
import assert from "node:assert/strict";
import { devNull } from "node:os";
import { type Client, createClient } from "@dnd/client";
import {
  Cluster,
  type CreateClient,
  DEADLINE_MS,
  DND_BIN,
  eventually,
  fileCopyOutcomes,
  type NodeProcess,
  sample,
  startCluster,
  uuidV7,
  waitUntilSettled,
  writeBallast,
} from "@dnd/harness";
import { Redis } from "ioredis";

/** The cluster after one node or all have been replaced. It is settled, and under load. */
export interface Stage {
  cluster: Cluster;
  replaced: NodeProcess;
  createBaselineClient: CreateClient;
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
    (_, index) => `{"key":"ballast/${index}","value":"1"}`,
  );
  assert.equal((await sample(nodes).client.import(ballast)).imported, ballast.length);
}

async function assertFixtureOnAllReplicas({ client }: NodeProcess): Promise<void> {
  // The circuit to a node that has just started may still be open.
  const values = await eventually(() =>
    Promise.all(KEYS.map((key) => client.get(key, { r: "all" }))),
  );
  assert.deepEqual(values, KEYS);
}

/** Makes each kind of call without a level, through one node. */
async function useWithDefaults(client: Client): Promise<void> {
  const prefix = `client/${crypto.randomUUID()}/`;
  const [cart, counter] = [`${prefix}cart`, `${prefix}counter`];

  const { version } = await client.put(cart, { items: 1 });
  assert.equal((await client.entry(cart))?.version, version);
  await client.patch(cart, { isPaid: true });
  await client.increment(counter);
  await client.update<number>(counter, (count = 0) => count + 1);
  assert.deepEqual(await Promise.all([client.get(cart), client.get(counter)]), [
    { items: 1, isPaid: true },
    2,
  ]);

  await using _lock = await client.lock(`locks/${prefix}`);
  assert.equal((await client.delete(cart)).existed, true);
  const { items } = await client.list({ prefix });
  assert.deepEqual(
    items.map(({ key }) => key),
    [counter],
  );
  await client.deletePrefix(prefix);
  assert.equal(await client.get(counter), undefined);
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

  async "every node lists common prefixes, and a reversed range"({ cluster }) {
    const range = { prefix: PREFIX, start: `${PREFIX}15`, end: `${PREFIX}17`, reverse: true };
    const expected = KEYS.filter((key) => key >= range.start && key < range.end).reverse();

    for (const { client } of cluster.nodes) {
      const folders = await client.list({ prefix: "fixture", delimiter: "/", r: "all" });
      assert.deepEqual([folders.items, folders.prefixes], [[], [PREFIX]]);

      const { items } = await client.list({ ...range, r: "all" });
      assert.deepEqual(
        items.map(({ key }) => key),
        expected,
      );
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

  async "every node recognizes the repeat of an update"({ cluster }) {
    const key = `repeated/${crypto.randomUUID()}`;
    const request = { method: "POST", headers: { "idempotency-key": uuidV7() } };

    for (const { url } of cluster.nodes) {
      const response = await fetch(`${url}/increment/${key}`, request);
      assert.deepEqual([response.status, await response.text()], [200, "1"]);
    }
  },

  async "every node runs a transaction on keys that the baseline has written"({ cluster }) {
    for (const { client } of cluster.nodes) {
      const results = await client.transaction(
        KEYS.slice(0, 3).flatMap((key) => [
          { op: "get", key },
          { op: "put", key, value: key, ifMatch: "*" },
        ]),
      );
      assert.deepEqual(
        results.flatMap(({ item }) => item?.value ?? []),
        KEYS.slice(0, 3),
      );
    }
  },

  async "upgraded nodes read each other's default writes"({ cluster }) {
    const upgraded = cluster.nodes.filter(({ bin }) => bin === DND_BIN);
    for (const writer of upgraded) {
      const key = `default/${crypto.randomUUID()}`;
      assert.equal((await writer.client.put(key, 1)).degraded, undefined);

      for (const { client } of upgraded) {
        assert.equal(await client.get(key), 1);
        const { items, degraded } = await client.list({ prefix: key });
        assert.deepEqual([items.length, degraded], [1, undefined]);
      }
    }
  },

  async "the clients of both versions work with every node"({ cluster, createBaselineClient }) {
    for (const { url } of cluster.nodes) {
      for (const create of [createBaselineClient, createClient]) {
        await using client = create({ urls: [url], timeoutMs: DEADLINE_MS });
        await useWithDefaults(client);
        assert.equal((await client.ring()).members.length, cluster.nodes.length);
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
