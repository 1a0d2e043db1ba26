// Do more nodes carry more load? Nodes that merely share a machine cannot show that, because three
// already use all of its cores. So every node gets the same CPU quota, as if it had a slow machine
// of its own, and the largest cluster still leaves time for the load generator.
//
// The nodes still share caches, a scheduler and a disk. A *control* shows what that alone costs: as
// many nodes as the largest cluster has, in separate clusters of the smallest size.
import { writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { Cluster, type ClusterOptions } from "@dnd/harness";
import { createCgroup } from "../../cgroup.ts";
import { findHighestRate, type LatencyLimits } from "./rate_search.ts";
import { Traffic, type Trial } from "./traffic.ts";

/** The part of the machine that the quotas of the largest cluster add up to. */
const CLUSTER_SHARE = 0.75;

/** With the usual 100 ms, a node would act like a fast machine that stalls, not like a slow one. */
const QUOTA_PERIOD_US = 20_000;

/** V8 optimizes a node's code for about this many seconds of CPU time. */
const WARM_UP_CPU_SECONDS = 22;
const TRIAL_SECONDS = 10;

/** The search starts at this part of the rate that saturates the quotas. */
const FIRST_RATE_SHARE = 0.4;

export interface ScalingSettings extends LatencyLimits {
  sizes: number[];
  rounds: number;
}

/** Clusters of equal size that run at the same time. */
export interface Layout {
  clusterCount: number;
  size: number;
}

/** One layout in one round. */
export interface ScalingResult {
  layout: Layout;
  /** Under a closed loop, without quotas. */
  unlimited: Trial;
  /** Under a closed loop, with quotas. */
  saturated: Trial;
  /** At the highest rate that kept the latency, with quotas. */
  highest: Trial;
}

/** The CPU quota of each node, in cores. */
export function quotaOf({ sizes }: ScalingSettings): number {
  return Math.min((CLUSTER_SHARE * availableParallelism()) / Math.max(...sizes), 1);
}

/** Returns one cluster of each size, and the control. */
export function layoutsOf({ sizes }: ScalingSettings): Layout[] {
  const smallest = Math.min(...sizes);
  const control = { clusterCount: Math.floor(Math.max(...sizes) / smallest), size: smallest };
  const single = sizes.map((size) => ({ clusterCount: 1, size }));
  return control.clusterCount > 1 ? [...single, control] : single;
}

export function nameOf({ clusterCount, size }: Layout): string {
  return clusterCount === 1 ? String(size) : `${clusterCount} × ${size}`;
}

/** Measures new clusters in each round, so that the layouts alternate. */
export async function measureScaling(
  options: ClusterOptions,
  settings: ScalingSettings,
): Promise<ScalingResult[]> {
  const results: ScalingResult[] = [];
  for (let round = 0; round < settings.rounds; round++) {
    for (const layout of layoutsOf(settings)) {
      const createCluster = () => new Cluster({ ...options, redis: true });
      const clusters = Array.from({ length: layout.clusterCount }, createCluster);
      try {
        results.push(await measureLayout(clusters, layout, settings));
      } finally {
        await Promise.all(clusters.map((cluster) => cluster.close()));
      }
    }
  }
  return results;
}

async function measureLayout(
  clusters: Cluster[],
  layout: Layout,
  settings: ScalingSettings,
): Promise<ScalingResult> {
  const quota = quotaOf(settings);
  const nodeCount = layout.clusterCount * layout.size;
  const cgroups = Array.from({ length: nodeCount }, (_, index) => createQuota(index, quota));
  const log = (phase: string, trial: Trial) => {
    console.log(`${nameOf(layout)} nodes, ${phase}: ${describeTrial(trial)}`);
    return trial;
  };

  await Promise.all(clusters.map((cluster) => cluster.start(layout.size)));
  const nodes = clusters.flatMap((cluster) => cluster.nodes);
  const traffic = new Traffic(clusters);
  await traffic.fill();
  const nodesPerCore = Math.max(nodeCount / availableParallelism(), 1);
  log("warm-up", await traffic.saturate(WARM_UP_CPU_SECONDS * nodesPerCore));
  const unlimited = log("no quotas", await traffic.saturate(TRIAL_SECONDS));
  // Pipelined commands take other paths through the code.
  log("warm-up", await traffic.offer(unlimited.rate / 2, TRIAL_SECONDS));

  cgroups.forEach((cgroup, index) => {
    writeFileSync(join(cgroup, "cgroup.procs"), String(nodes[index]?.pid));
  });
  const saturated = log("saturated", await traffic.saturate(2 * TRIAL_SECONDS));
  const offer = async (rate: number) => log("search", await traffic.offer(rate, TRIAL_SECONDS));
  const highest = await findHighestRate(offer, FIRST_RATE_SHARE * saturated.rate, settings);
  if (highest === undefined) {
    throw new RangeError(
      `${nameOf(layout)} nodes kept the latency at no rate: raise --p50-ms or --p99-ms`,
    );
  }
  return { layout, unlimited, saturated, highest };
}

function createQuota(index: number, cores: number): string {
  const quotaUs = Math.round(cores * QUOTA_PERIOD_US);
  return createCgroup("cpu", `dnd-bench-${process.pid}-${index}`, {
    v1: { "cpu.cfs_period_us": QUOTA_PERIOD_US, "cpu.cfs_quota_us": quotaUs },
    v2: { "cpu.max": `${quotaUs} ${QUOTA_PERIOD_US}` },
  });
}

function describeTrial({ rate, failedCount, p50Ms, p99Ms, cpuMs, rpcs, commits }: Trial): string {
  return (
    `${rate.toFixed()} commands a second, ${failedCount} failed, ` +
    `p50 ${p50Ms.toFixed()} ms, p99 ${p99Ms.toFixed()} ms; ` +
    `each ${cpuMs.toFixed(2)} ms of CPU, ${rpcs.toFixed(2)} RPCs, ${commits.toFixed(2)} commits`
  );
}
