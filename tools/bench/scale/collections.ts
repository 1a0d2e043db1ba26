// What one edit of a Redis collection costs at each size. The cases take turns, so every edit has
// to decode its collection, as it does when an application has many of them.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { type Cluster, cpuTimeMs, median, startCluster, sum } from "@dnd/harness";
import { Redis } from "ioredis";

const SIZES = [10, 1000, 10_000];
const WARM_UP_ROUNDS = 30;
const ROUNDS = 100;

const TYPES = [
  { add: "hset", remove: "hdel", argumentsFor: (member: string) => [member, Date.now()] },
  { add: "sadd", remove: "srem", argumentsFor: (member: string) => [member] },
  { add: "zadd", remove: "zrem", argumentsFor: (member: string) => [Date.now(), member] },
];

/** Adds and removes a member, one command at a time, on three nodes. */
export async function measureCollections(cluster: Cluster): Promise<void> {
  const define = (name: string) => cluster.define(name, { redis: true });
  const nodes = [define("a"), define("b"), define("c")] as const;
  await startCluster(nodes);
  const redis = new Redis(nodes[0].redisUrl);
  const totalCpuMs = () => sum(nodes.map(({ pid }) => cpuTimeMs(pid)));

  try {
    const cases = SIZES.flatMap((size) =>
      TYPES.map((type) => ({
        ...type,
        size,
        key: randomUUID(),
        cpuMs: 0,
        timesMs: [] as number[],
      })),
    );
    for (const { add, argumentsFor, key, size } of cases) {
      const members = Array.from({ length: size }, () => argumentsFor(randomUUID()));
      await redis.call(add, key, ...members.flat());
    }

    for (let round = 0; round < WARM_UP_ROUNDS + ROUNDS; round++) {
      for (const each of cases) {
        const { add, remove, argumentsFor, key } = each;
        const cpuMsBefore = totalCpuMs();
        const startedAt = performance.now();
        const edit =
          round % 2 === 0
            ? redis.call(add, key, ...argumentsFor("extra"))
            : redis.call(remove, key, "extra");
        assert.equal(await edit, 1);
        if (round >= WARM_UP_ROUNDS) {
          each.timesMs.push(performance.now() - startedAt);
          each.cpuMs += (totalCpuMs() - cpuMsBefore) / ROUNDS;
        }
      }
    }

    for (const { add, remove, size, timesMs, cpuMs } of cases) {
      const cost = `median ${median(timesMs).toFixed(1)} ms, CPU of all nodes ${cpuMs.toFixed(1)} ms`;
      console.log(`${add} and ${remove} at ${size} members: ${cost}`);
    }
  } finally {
    redis.disconnect();
  }
}
