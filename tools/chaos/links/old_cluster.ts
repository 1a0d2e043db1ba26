// Everything at once: mostly tombstones, skewed sizes, more nodes than replicas, and a link that is
// narrow, distant and lossy.
import { randomBytes } from "node:crypto";
import { becomesTrue, type NodeProcess } from "@dnd/harness";
import { fill, keyCount, REDIS_PREFIX, secondsSince, type Testbed } from "./testbed.ts";

const LINK = { bitsPerSecond: 5_000_000, delayMs: 60, lossRate: 0.005 };
const REPLICATION_FACTOR = 3;
const STEP_TIMEOUT_MS = 180_000;
const TOMBSTONE_COUNT = 20_000;

/** Together, these are about 8 MB. */
const VALUES = [
  { count: 2_000, bytes: 10 },
  { count: 300, bytes: 3_000 },
  { count: 30, bytes: 100_000 },
  { count: 4, bytes: 1_000_000 },
];

/** A fourth node joins, misses a whole generation of keys, catches up, and leaves. */
export async function oldCluster({ cluster, network, nodes, check }: Testbed): Promise<void> {
  const [first] = nodes;
  const liveCount = VALUES.reduce((sum, { count }) => sum + count, await keyCount(first));
  const host = await network.addHost();
  await network.degrade(host, LINK);
  const remote = cluster.define("remote", { host, flags: ["--insecure"] });

  async function step(name: string, members: NodeProcess[], begin: () => Promise<unknown>) {
    const before = await network.byteCounts(host);
    const start = performance.now();
    await begin();
    const hasEnded = await becomesTrue(() => hasConverged(first, members, liveCount), {
      timeoutMs: STEP_TIMEOUT_MS,
    });

    const after = await network.byteCounts(host);
    const megabytes = (after.received + after.sent - before.received - before.sent) / 1e6;
    check(
      hasEnded,
      `${name} ends: ${secondsSince(start)} s, ${megabytes.toFixed(1)} MB on the link`,
    );
  }

  await replaceAllKeys(first);
  await step("the join", [...nodes, remote], () => remote.start(nodes));

  await remote.stop();
  await replaceAllKeys(first);
  await step("the catch-up", [...nodes, remote], () => remote.start(nodes));

  await step("the leave", nodes, () => remote.client.leave());
}

async function replaceAllKeys(node: NodeProcess): Promise<void> {
  await fill(node, { count: TOMBSTONE_COUNT, value: randomBytes(10), w: "quorum" });
  await node.client.deletePrefix(REDIS_PREFIX, { w: "quorum" });
  for (const { count, bytes } of VALUES) {
    await fill(node, { count, value: randomBytes(bytes), w: "quorum" });
  }
}

async function hasConverged(
  observer: NodeProcess,
  members: NodeProcess[],
  liveCount: number,
): Promise<boolean> {
  const ring = await observer.client.ring();
  const storedCounts = await Promise.all(members.map(keyCount));

  return (
    ring.members.length === members.length &&
    ring.health === "healthy" &&
    ring.pendingPartitions === 0 &&
    storedCounts.reduce((sum, count) => sum + count) === REPLICATION_FACTOR * liveCount
  );
}
