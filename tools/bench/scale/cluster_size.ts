// What a cluster costs as it grows, with real processes. They share one machine, so the CPU times
// and the counts of RPCs say more than the durations, and throughput says nothing.
import { setTimeout } from "node:timers/promises";
import { createClient } from "@dnd/client";
import { type Cluster, cpuTimeMs, type NodeProcess } from "@dnd/harness";
import { keyAt, VALUE } from "./data_set.ts";

const KEY_COUNT = 10_000;
const CONNECTIONS = 64;

const GROWTH_TIMEOUT_MS = 600_000;
const POLL_INTERVAL_MS = 500;

/** Lets gossip and the garbage collector finish what the growth has caused. */
const REST_MS = 15_000;
const IDLE_MS = 20_000;
const WARM_UP_MS = 30_000;
const LOAD_MS = 10_000;

/** What some nodes have used since they started. */
interface Usage {
  cpuMs: number;
  /** By the name of the RPC. */
  rpcs: Map<string, number>;
}

interface PutCounts {
  written: number;
  failed: number;
}

/** Grows one cluster through ascending sizes, and prints a Markdown table of what each costs. */
export async function measureClusterSize(cluster: Cluster, sizes: number[]): Promise<void> {
  const rows = new Map<string, string[]>([["Nodes", []]]);
  const report = (name: string, value: string) => {
    console.log(`${cluster.nodes.length} nodes: ${name}: ${value}`);
    rows.set(name, [...(rows.get(name) ?? []), value]);
  };

  const coordinator = await cluster.addNode();
  let seeded = 0;
  await putWhile(coordinator, () => seeded++ < KEY_COUNT);

  for (const size of sizes) {
    rows.get("Nodes")?.push(String(size));

    const growth = await measureUsage(cluster, () => growTo(cluster, size));
    // Only this benchmark's polling calls it.
    growth.rpcs.delete("GetStatus");
    report("Time to grow from the previous size", `${growth.seconds.toFixed(1)} s`);
    report("CPU time of that, all nodes", `${(growth.cpuMs / 1000).toFixed()} s`);
    report("RPCs of that, all nodes", String(sum(growth.rpcs.values())));
    console.log(`  ${describeRpcs(growth.rpcs)}`);

    await setTimeout(REST_MS);
    const idle = await measureUsage(cluster, () => setTimeout(IDLE_MS));
    const nodeSeconds = size * idle.seconds;
    report("Idle CPU of each node", `${(idle.cpuMs / nodeSeconds / 10).toFixed(1)}%`);
    report("Idle RPCs per node and second", (sum(idle.rpcs.values()) / nodeSeconds).toFixed(1));
    console.log(`  ${describeRpcs(idle.rpcs)}`);

    await putFor(coordinator, WARM_UP_MS);
    const load = await measureUsage(cluster, () => putFor(coordinator, LOAD_MS));
    const { written, failed } = load.result;
    report("CPU per quorum PUT, all nodes", `${((1000 * load.cpuMs) / written).toFixed()} µs`);
    report("RPCs per quorum PUT", (sum(load.rpcs.values()) / written).toFixed(2));
    report("Failed PUTs", String(failed));
  }

  const lines = [...rows].map(([name, values]) => `| ${[name, ...values].join(" | ")} |`);
  lines.splice(1, 0, `|${" --- |".repeat(sizes.length + 1)}`);
  console.log(`\n${lines.join("\n")}\n`);
}

/** Starts the missing nodes at once, and waits until rebalancing has finished. */
async function growTo(cluster: Cluster, size: number): Promise<void> {
  const deadline = performance.now() + GROWTH_TIMEOUT_MS;
  await Promise.all(Array.from({ length: size - cluster.nodes.length }, () => cluster.addNode()));

  // The question goes to every member, so asking every node would slow the growth down.
  const { client } = cluster.nodes[0] as NodeProcess;
  while (performance.now() < deadline) {
    const { members, health, pendingPartitions } = await client.ring();
    if (members.length === size && health === "healthy" && pendingPartitions === 0) {
      return;
    }
    await setTimeout(POLL_INTERVAL_MS);
  }
  throw new Error(`${size} nodes have not settled after ${GROWTH_TIMEOUT_MS / 1000} s`);
}

function putFor(coordinator: NodeProcess, durationMs: number): Promise<PutCounts> {
  const endsAt = performance.now() + durationMs;
  return putWhile(coordinator, () => performance.now() < endsAt);
}

/** Writes the keys in turn, each with a request of its own. */
async function putWhile({ url }: NodeProcess, shouldContinue: () => boolean): Promise<PutCounts> {
  const client = createClient({ urls: [url], autoBatch: false });
  const counts = { written: 0, failed: 0 };
  let nextIndex = 0;

  const runConnection = async () => {
    while (shouldContinue()) {
      try {
        await client.put(keyAt(nextIndex++ % KEY_COUNT), VALUE, { w: "quorum" });
        counts.written++;
      } catch {
        // Thirty processes that optimize their code at once can overload a small machine.
        counts.failed++;
      }
    }
  };
  await Promise.all(Array.from({ length: CONNECTIONS }, runConnection));
  return counts;
}

/** Runs an operation, and returns what the nodes have used meanwhile. */
async function measureUsage<T>(
  { nodes }: Cluster,
  operation: () => Promise<T>,
): Promise<Usage & { seconds: number; result: T }> {
  const totalCpuMs = () => sum(nodes.map(({ pid }) => cpuTimeMs(pid)));

  // The metrics are read outside the timed span, because reading them takes CPU time too.
  const rpcsBefore = await countRpcs(nodes);
  const cpuMsBefore = totalCpuMs();
  const startedAt = performance.now();
  const result = await operation();
  const seconds = (performance.now() - startedAt) / 1000;
  const cpuMs = totalCpuMs() - cpuMsBefore;

  const rpcs = await countRpcs(nodes);
  rpcsBefore.forEach((count, name) => rpcs.set(name, (rpcs.get(name) ?? 0) - count));
  return { cpuMs, rpcs, seconds, result };
}

async function countRpcs(nodes: readonly NodeProcess[]): Promise<Map<string, number>> {
  const counts = new Map<string, number>();
  for (const metrics of await Promise.all(nodes.map(({ client }) => client.metrics()))) {
    const samples = metrics.matchAll(/^dnd_rpc_duration_seconds_count\{rpc="(\w+)"\} (\d+)/gm);
    for (const [, name = "", count] of samples) {
      counts.set(name, (counts.get(name) ?? 0) + Number(count));
    }
  }
  return counts;
}

function describeRpcs(rpcs: ReadonlyMap<string, number>): string {
  return [...rpcs]
    .filter(([, count]) => count > 0)
    .sort(([, a], [, b]) => b - a)
    .map(([name, count]) => `${count} ${name}`)
    .join(", ");
}

function sum(values: Iterable<number>): number {
  return [...values].reduce((total, value) => total + value, 0);
}
