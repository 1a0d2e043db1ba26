// Do more nodes carry more load? Nodes that merely share a machine cannot show that, because three
// already use all of its cores. So every node gets the same CPU quota, as if it had a slow machine
// of its own, and the largest cluster still leaves time for the load generator.
//
// The nodes still share caches, a scheduler and a disk. A *control* shows what that alone costs: as
// many nodes as the largest cluster has, in separate clusters of the smallest size.
//
// A machine's speed drifts, so the layouts take turns. Warming up takes longer than a trial, so
// each layout starts only once. Its processes are paused between its trials, because dozens of idle
// nodes would use the time that the quotas leave, and run their sweeps during the trials of others.
import { availableParallelism } from "node:os";
import { setTimeout } from "node:timers/promises";
import { type Cluster, type NodeProcess, startCluster, sum, waitUntilSettled } from "@dnd/harness";
import { setCpuQuota } from "../../cgroup.ts";
import { groupOf, type Layout, layoutsOf, nameOf } from "./layout.ts";
import { Traffic, type TrafficSettings, type Trial } from "./traffic.ts";

/** The part of the machine that the quotas of the largest cluster add up to. */
const CLUSTER_SHARE = 0.75;

/** Enough for a node to finish its RPCs before a pause, and to notice the pause afterwards. */
const PAUSE_MARGIN_MS = 500;

/** Before each trial, so that the clients have their connections and know the partitions. */
const RAMP_UP_COMMANDS_PER_NODE = 200;

export interface ScalingSettings extends TrafficSettings {
  sizes: number[];
  rounds: number;
  /** For each node. Equal times would leave V8 less far along on the slower layouts. */
  warmUpCommands: number;
  /** The length of each trial. */
  seconds: number;
}

/** One layout in one round. */
export interface ScalingResult extends Trial {
  layout: Layout;
}

interface Contender {
  layout: Layout;
  clusters: NodeProcess[][];
  traffic: Traffic;
}

/** The CPU quota of each node, in cores. */
export function quotaOf({ sizes }: ScalingSettings): number {
  return Math.min((CLUSTER_SHARE * availableParallelism()) / Math.max(...sizes), 1);
}

/** Yields the results of each round, and prints its progress. The `owner` gets all the nodes. */
export async function* measureScaling(
  owner: Cluster,
  settings: ScalingSettings,
): AsyncGenerator<ScalingResult[]> {
  const startedAt = performance.now();
  const elapsedSeconds = () => (performance.now() - startedAt) / 1000;
  const log = (layout: Layout, message: string) =>
    console.log(`${elapsedSeconds().toFixed().padStart(5)} s  ${nameOf(layout)}: ${message}`);

  const contenders: Contender[] = [];
  for (const [position, layout] of layoutsOf(settings.sizes).entries()) {
    const clusters = Array.from({ length: layout.clusterCount }, (_, index) =>
      defineNodes(owner, `node-${position}-${index}`, layout),
    );
    await Promise.all(clusters.map(startCluster));
    log(layout, "started");

    const traffic = new Traffic(clusters, { ...settings, isGrouped: layout.isGrouped });
    const contender = { layout, clusters, traffic };
    await takeTurn(contender, () => traffic.fill());
    contenders.push(contender);
  }

  // The first pause takes new paths through the code, which can make V8 discard optimizations.
  // The warm-up therefore comes after it.
  for (const contender of contenders) {
    await takeTurn(contender, () => contender.traffic.warmUp(settings.warmUpCommands));
    log(contender.layout, "warmed up");
  }

  const { rounds, seconds } = settings;
  for (let round = 0; round < rounds; round++) {
    const results: ScalingResult[] = [];

    for (const contender of contenders) {
      const { layout, clusters, traffic } = contender;
      await takeTurn(contender, async () => {
        await traffic.warmUp(RAMP_UP_COMMANDS_PER_NODE);
        setQuotas(clusters.flat(), quotaOf(settings));
        const result = { layout, ...(await traffic.measure(seconds)) };
        log(layout, describeResult(result));
        results.push(result);
      });
    }
    yield results;
  }
}

function defineNodes(owner: Cluster, prefix: string, { size, isGrouped }: Layout): NodeProcess[] {
  return Array.from({ length: size }, (_, index) => {
    const flags = isGrouped ? [`--group=${groupOf(index, size)}`] : [];
    return owner.define(`${prefix}-${index}`, { flags });
  });
}

/** Lets the nodes of a layout run for a task, which starts without quotas. */
async function takeTurn(
  { clusters, traffic }: Contender,
  task: () => Promise<void>,
): Promise<void> {
  const nodes = clusters.flat();
  setQuotas(nodes, availableParallelism());
  nodes.forEach((node) => node.resume());
  // After a pause, a node compares its partitions with its peers before it serves them again.
  await setTimeout(PAUSE_MARGIN_MS);
  await Promise.all(clusters.map(waitUntilSettled));

  await traffic.connect();
  await task();
  await traffic.disconnect();

  await setTimeout(PAUSE_MARGIN_MS);
  nodes.forEach((node) => node.pause());
}

function setQuotas(nodes: readonly NodeProcess[], cores: number): void {
  nodes.forEach(({ name, pid }) => setCpuQuota({ name, pid }, cores));
}

function describeResult(result: ScalingResult): string {
  const { rate, failedCount, cpuMs, clientCpuMs, rpcs, coordinatedCounts } = result;
  const meanCount = sum(coordinatedCounts) / coordinatedCounts.length;
  return (
    `${rate.toFixed()} commands a second, ${failedCount} failed; ` +
    `each ${cpuMs.toFixed(2)} + ${clientCpuMs.toFixed(2)} ms of CPU, ${rpcs.toFixed(2)} RPCs; ` +
    `${(100 * result.nonReplicaShare).toFixed(1)}% on a non-replica; ` +
    `the busiest coordinator had ${(Math.max(...coordinatedCounts) / meanCount).toFixed(2)} shares`
  );
}
