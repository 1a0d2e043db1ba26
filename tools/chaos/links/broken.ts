// Links that carry gossip, and so look sound, but do not carry writes.
import { spawnSync } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import { becomesTrue, DEADLINE_MS, type NodeProcess } from "@dnd/harness";
import {
  keyCount,
  latencyMs,
  RedisPool,
  repeatDuring,
  secondsSince,
  type Testbed,
} from "./testbed.ts";

/** One RPC timeout, and time for the next attempt. */
const MAX_OUTAGE_SECONDS = 6;
const WRITE_INTERVAL_MS = 100;

export async function wrongMtu({ network, nodes, check }: Testbed): Promise<void> {
  const [first, , victim] = nodes;
  using redis = new RedisPool(first);
  await network.degrade(victim.host, { maxPacketBytes: 1450 });
  const start = performance.now();

  async function write(): Promise<void> {
    await redis.call("SET", randomUUID(), randomBytes(3000));
    await setTimeout(WRITE_INTERVAL_MS);
  }

  let codes: string[] = [];
  let tolerance = NaN;
  async function isReported(): Promise<boolean> {
    const { members, failureTolerance } = await first.client.ring();
    codes = members.flatMap(({ issues }) => issues.map(({ code }) => code));
    tolerance = failureTolerance;
    return codes.length > 0 && tolerance === 0;
  }

  await repeatDuring(write, () => becomesTrue(isReported, { timeoutMs: 60_000 }));
  console.log(`${victim.name} stored ${await keyCount(victim)} of ${await keyCount(first)} writes`);
  check(codes.length > 0, `an issue within 60 s: [${codes.join()}] after ${secondsSince(start)} s`);
  check(tolerance === 0, `a failure tolerance of 0: ${tolerance}`);

  const { status } = runOn(first, ["status", "--check", `--url=${first.url}`]);
  check(status === 1, `status --check fails: exit code ${status}`);

  const doctor = runOn(victim, ["doctor", first.gossipAddress]);
  const namesMtu = (doctor.stdout + doctor.stderr).includes("MTU");
  check(
    doctor.status !== 0 && namesMtu,
    `doctor fails, naming the MTU: exit code ${doctor.status}`,
  );

  await network.restore(victim.host);
  const restored = performance.now();
  const hasRecovered = await becomesTrue(
    async () =>
      (await keyCount(victim)) === (await keyCount(first)) &&
      (await first.client.ring()).failureTolerance === 1,
    { timeoutMs: DEADLINE_MS },
  );
  check(hasRecovered, `recovers once the link is sound: ${secondsSince(restored)} s`);
}

export async function deadConnections({ network, nodes, check }: Testbed): Promise<void> {
  for (const node of nodes) {
    using redis = new RedisPool(node);
    // Concurrent commands of several kinds leave several connections in each pool of the node.
    await Promise.all(
      Array.from({ length: 60 }, (_, index) =>
        redis.call(index % 2 === 0 ? "GET" : "INCR", randomUUID()),
      ),
    );
  }

  async function dropConnections(): Promise<void> {
    await setTimeout(1000);
    await Promise.all(nodes.map(({ host }) => network.dropConnections(host)));
    await setTimeout(15_000);
  }
  const fault = dropConnections();

  async function observe(node: NodeProcess): Promise<void> {
    using redis = new RedisPool(node);
    let lastSuccess = performance.now();
    const gaps: number[] = [];
    async function write(): Promise<void> {
      if (Number.isFinite(await latencyMs(() => redis.call("SET", randomUUID(), "1")))) {
        gaps.push(secondsSince(lastSuccess));
        lastSuccess = performance.now();
      }
      await setTimeout(WRITE_INTERVAL_MS);
    }
    await repeatDuring(write, () => fault);

    // A second dead connection may cause a second outage, so all of them count.
    const outages = [...gaps, secondsSince(lastSuccess)].filter((seconds) => seconds > 1);
    const total = outages.reduce((sum, seconds) => sum + seconds, 0);
    check(
      total <= MAX_OUTAGE_SECONDS,
      `at most ${MAX_OUTAGE_SECONDS} s without a SET on ${node.name}: ${total.toFixed(1)} s`,
    );
  }

  await Promise.all(nodes.map(observe));
}

function runOn({ host, bin }: NodeProcess, args: string[]) {
  return spawnSync(...host.command(process.execPath, [bin, ...args]), {
    encoding: "utf8",
    timeout: DEADLINE_MS,
  });
}
