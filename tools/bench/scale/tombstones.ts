// What tombstones cost an idle cluster while it keeps or purges them. Each run writes its own,
// because a healthy cluster may purge those that are older than an hour.
import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import { type Cluster, cpuTimeMs, type NodeProcess, startCluster, storePath } from "@dnd/harness";
import { VersionedMap } from "@dnd/store";
import { createEntry } from "@dnd/store/replica";
import { Redis } from "ioredis";
import { keyAt, VALUE } from "./data_set.ts";

const LIVE_KEYS = 10_000;
const BATCH_SIZE = 1000;
const TIMEOUT_MS = 900_000;
const POLL_INTERVAL_MS = 500;
const HOUR_MS = 3_600_000;

/** As after a member has held the purge horizon for a day. */
const BACKLOG_AGE_HOURS = { min: 3, span: 24 };

/** Measures SCAN, DBSIZE, a restart after a crash and a join, on three nodes. */
export async function measureTombstones(cluster: Cluster, tombstoneCount: number): Promise<void> {
  const define = (name: string) => cluster.define(name, { redis: true });
  const [first, second, third, fourth] = [define("a"), define("b"), define("c"), define("d")];
  const members = [first, second, third];

  const totalCpuMs = () =>
    [...members, fourth].reduce((sum, node) => sum + (node.isRunning ? cpuTimeMs(node.pid) : 0), 0);
  const measure = async (name: string, operation: () => Promise<void>) => {
    const cpuMsBefore = totalCpuMs();
    const startedAt = performance.now();
    await operation();
    const seconds = (performance.now() - startedAt) / 1000;
    const cpuSeconds = (totalCpuMs() - cpuMsBefore) / 1000;
    console.log(`${name}: ${seconds.toFixed(1)} s, CPU of all nodes ${cpuSeconds.toFixed(1)} s`);
  };

  await startWithTombstones(members, tombstoneCount, () => 0);
  await pollUntil(() => hasSettled(first));
  console.log("The cluster has settled");

  const redis = new Redis(first.redisUrl);
  try {
    await measure("full SCAN", async () => assert.equal(await countByScan(redis), LIVE_KEYS));
    await measure("DBSIZE", async () => assert.equal(await redis.dbsize(), LIVE_KEYS));
  } finally {
    redis.disconnect();
  }

  await third.kill();
  await measure("ready after kill -9", () => startUntilReady(third, first));
  await pollUntil(() => hasSettled(first));

  await measure("fourth node ready", () => startUntilReady(fourth, first));
  await measure("remaining handoffs", () => pollUntil(() => hasSettled(first)));

  await fourth.stop();
  await using map = await VersionedMap.open(storePath(fourth.dataDir));
  console.log(`The fourth node has ${map.size} keys and ${map.tombstoneCount} tombstones`);
}

/** Measures a restart after a crash, while three nodes purge a backlog of tombstones. */
export async function measurePurge(cluster: Cluster, tombstoneCount: number): Promise<void> {
  const [first, second, third] = [cluster.define("a"), cluster.define("b"), cluster.define("c")];
  const members = [first, second, third];
  const { min, span } = BACKLOG_AGE_HOURS;
  await startWithTombstones(members, tombstoneCount, () => (min + Math.random() * span) * HOUR_MS);
  await pollUntil(async () => (await countTombstones(third)) < 0.9 * tombstoneCount);

  await third.kill();
  const killedAt = performance.now();
  const report = async (event: string) => {
    const seconds = (performance.now() - killedAt) / 1000;
    const counts = await Promise.all(members.map(countTombstones));
    console.log(`${event}: ${seconds.toFixed(1)} s, tombstones left: ${counts.join(", ")}`);
  };
  await startUntilReady(third, first);
  await report("ready after kill -9 during a purge");
  for (const node of members) {
    await pollUntil(async () => (await countTombstones(node)) === 0);
  }
  await report("purged");
}

async function countTombstones({ client }: NodeProcess): Promise<number> {
  return Number(/^dnd_tombstones (\d+)/m.exec(await client.metrics())?.[1]);
}

async function startWithTombstones(
  nodes: NodeProcess[],
  tombstoneCount: number,
  chooseAgeMs: () => number,
): Promise<void> {
  console.log(`Seeding ${LIVE_KEYS} keys and ${tombstoneCount} tombstones`);
  await startCluster(nodes);
  await Promise.all(nodes.map((node) => node.stop()));
  await seed(nodes, tombstoneCount, chooseAgeMs);
  await Promise.all(nodes.map((node) => node.start()));
}

/** Writes each store itself, because a node would take a copy of another's for a replaced disk. */
async function seed(
  nodes: NodeProcess[],
  tombstoneCount: number,
  chooseAgeMs: () => number,
): Promise<void> {
  const total = LIVE_KEYS + tombstoneCount;
  const stride = Math.floor(total / LIVE_KEYS);
  const entryAt = (index: number) => {
    const isLive = index % stride === 0 && index < stride * LIVE_KEYS;
    const value = isLive ? Buffer.from(VALUE) : undefined;
    return createEntry({ key: `redis/0/${keyAt(index)}`, value }, Date.now() - chooseAgeMs());
  };

  const maps = await Promise.all(
    nodes.map(({ dataDir }) => VersionedMap.open(storePath(dataDir), { sync: false })),
  );
  try {
    for (let start = 0; start < total; start += BATCH_SIZE) {
      const length = Math.min(BATCH_SIZE, total - start);
      const batch = Array.from({ length }, (_, offset) => entryAt(start + offset));
      await Promise.all(maps.map((map) => map.merge(batch)));
    }
  } finally {
    await Promise.all(maps.map((map) => map.close()));
  }
}

/** Scans as `redis-cli --scan` does, with the default COUNT. */
async function countByScan(redis: Redis): Promise<number> {
  const keys = new Set<string>();
  let cursor = "0";
  do {
    const [next, page] = await redis.scan(cursor);
    page.forEach((key) => keys.add(key));
    cursor = next;
  } while (cursor !== "0");
  return keys.size;
}

async function startUntilReady(node: NodeProcess, seedNode: NodeProcess): Promise<void> {
  await node.start([seedNode]);
  await pollUntil(async () => (await node.client.cluster()).ready);
}

async function hasSettled({ client }: NodeProcess): Promise<boolean> {
  const { health, pendingPartitions } = await client.ring();
  return health === "healthy" && pendingPartitions === 0;
}

/** Polls slowly, because the questions count in the CPU time of the nodes. */
async function pollUntil(condition: () => Promise<boolean>): Promise<void> {
  const deadline = performance.now() + TIMEOUT_MS;
  while (!(await condition())) {
    assert(performance.now() < deadline, `The nodes are not ready after ${TIMEOUT_MS / 1000} s`);
    await setTimeout(POLL_INTERVAL_MS);
  }
}
