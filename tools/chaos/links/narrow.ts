// Links whose bandwidth is the bottleneck, so that each wasted or misplaced byte shows.
import { randomBytes } from "node:crypto";
import type { ExportLine } from "@dnd/api";
import { becomesTrue, median, percentile, waitUntil } from "@dnd/harness";
import {
  degradeAll,
  fill,
  keyCount,
  latenciesAtRate,
  latencyMs,
  RedisPool,
  repeatDuring,
  secondsSince,
  type Testbed,
} from "./testbed.ts";

/** Allows for packet headers, gossip, digests and the messages that were in flight. */
const MAX_OVERHEAD = 1.3;

export async function catchUp({ network, nodes, check }: Testbed): Promise<void> {
  const [first, , victim] = nodes;
  const count = 200;
  const value = randomBytes(100_000);
  const bitsPerSecond = 5_000_000;
  const missingBytes = count * value.length;
  const limitSeconds = Math.round((MAX_OVERHEAD * missingBytes * 8) / bitsPerSecond);

  const initialKeys = await keyCount(victim);
  const countReceived = async () => (await keyCount(victim)) - initialKeys;

  await victim.stop();
  await fill(first, { count, value, w: "quorum" });
  await network.degrade(victim.host, { bitsPerSecond });
  const before = await network.byteCounts(victim.host);
  await victim.start();

  const start = performance.now();
  await becomesTrue(async () => (await countReceived()) === count, {
    timeoutMs: 2 * limitSeconds * 1000,
  });
  const seconds = secondsSince(start);
  const after = await network.byteCounts(victim.host);

  check(
    seconds <= limitSeconds,
    `${count} values within ${limitSeconds} s: ${await countReceived()} after ${seconds} s`,
  );
  checkOverhead(check, { receivedBytes: after.received - before.received, missingBytes });
}

export async function largeReads(testbed: Testbed): Promise<void> {
  const [node] = testbed.nodes;
  using redis = new RedisPool(node);
  const largeKeys = await fill(node, { count: 60, value: randomBytes(500_000) });
  const keys = await fill(node, { count: 200, value: randomBytes(10) });
  await degradeAll(testbed, { bitsPerSecond: 200_000_000 });

  const large: number[] = [];
  const small = await repeatDuring(
    async () => large.push(await latencyMs(() => redis.call("MGET", ...largeKeys))),
    () => latenciesAtRate((key) => redis.call("GET", key), { keys, perSecond: 20 }),
  );

  const p99 = Math.round(percentile(small, 0.99));
  testbed.check(
    p99 < 350,
    `a tiny GET takes under 350 ms: median ${median(small).toFixed(0)} ms, p99 ${p99} ms`,
  );
  testbed.check(
    large.every(Number.isFinite),
    `all ${large.length} MGETs of 30 MB succeed: median ${median(large).toFixed(0)} ms`,
  );
}

/** Uses the default timeouts, on a node whose clients and peers share a link of 5 Mbit/s. */
export async function longWork({ network, nodes, check }: Testbed): Promise<void> {
  const [{ client, host }] = nodes;
  const prefix = "large/";
  const keys = Array.from({ length: 8 }, (_, index) => `${prefix}${index}`);
  for (const key of keys) {
    await client.put(key, randomBytes(1024 * 1024), { w: "all" });
  }
  await network.degrade(host, { bitsPerSecond: 5_000_000, traffic: "all" });

  async function time(description: string, work: () => Promise<boolean>): Promise<void> {
    const start = performance.now();
    check(await work(), `${description}: ${secondsSince(start)} s`);
  }

  const lines: ExportLine[] = [];
  await time("an export of 8 MiB finishes", async () => {
    for await (const line of client.export({ prefix })) {
      lines.push(line);
    }
    return lines.filter((line) => "key" in line).length === keys.length;
  });
  await time("so does a list of the values", async () => {
    let count = 0;
    for await (const item of client.entries({ prefix, values: true })) {
      count += Number(item.value !== undefined);
    }
    return count === keys.length;
  });
  await time("and an import", async () => (await client.import(lines)).imported === keys.length);
}

export async function restartedJoin({ cluster, network, nodes, check }: Testbed): Promise<void> {
  const [first] = nodes;
  const count = 22_000;
  const value = randomBytes(2000);
  await fill(first, { count, value });

  const host = await network.addHost();
  await network.degrade(host, { bitsPerSecond: 20_000_000 });
  const joiner = cluster.define("joiner", { host, flags: ["--insecure"] });
  await joiner.start(nodes);
  cluster.nodes.push(joiner);

  // Each of four nodes holds about three quarters of the keys.
  let keptKeys = 0;
  await waitUntil("the joiner has 73% of its keys", async () => {
    keptKeys = await keyCount(joiner);
    return keptKeys >= 0.73 * 0.75 * count;
  });
  await joiner.kill();
  const before = await network.byteCounts(host);
  await joiner.start(nodes);

  const start = performance.now();
  await waitUntil("the joiner has all its partitions", async () => {
    const { members } = await first.client.ring();
    return members.some(({ id, assigned, inSync }) => id === joiner.id && inSync === assigned);
  });
  const after = await network.byteCounts(host);
  const finalKeys = await keyCount(joiner);

  const percent = Math.round((100 * keptKeys) / finalKeys);
  console.log(`The joiner crashed at ${percent}%, and needed another ${secondsSince(start)} s`);
  checkOverhead(check, {
    receivedBytes: after.received - before.received,
    missingBytes: (finalKeys - keptKeys) * value.length,
  });
}

function checkOverhead(
  check: Testbed["check"],
  { receivedBytes, missingBytes }: { receivedBytes: number; missingBytes: number },
): void {
  const [received, missing] = [receivedBytes, missingBytes].map((bytes) =>
    (bytes / 1e6).toFixed(1),
  );
  check(
    receivedBytes <= MAX_OVERHEAD * missingBytes,
    `receives at most ${MAX_OVERHEAD} times what it lacks: ${received} MB for ${missing} MB`,
  );
}
