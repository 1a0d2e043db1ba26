// Do more nodes carry more load? Nodes that merely share a machine cannot show that, because three
// already use all of its cores. So every node gets the same CPU quota, as if it had a slow machine
// of its own, and the largest cluster still leaves time for the load generator.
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

/** One cluster of one round. */
export interface ScalingResult {
  size: number;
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

/** Measures a new cluster of each size in each round, so that the sizes alternate. */
export async function measureScaling(
  options: ClusterOptions,
  settings: ScalingSettings,
): Promise<ScalingResult[]> {
  const results: ScalingResult[] = [];
  for (let round = 0; round < settings.rounds; round++) {
    for (const size of settings.sizes) {
      await using cluster = new Cluster({ ...options, redis: true });
      results.push(await measureCluster(cluster, size, settings));
    }
  }
  return results;
}

async function measureCluster(
  cluster: Cluster,
  size: number,
  settings: ScalingSettings,
): Promise<ScalingResult> {
  const quota = quotaOf(settings);
  const cgroups = Array.from({ length: size }, (_, index) => createQuota(index, quota));
  const log = (phase: string, trial: Trial) => {
    console.log(`${size} nodes, ${phase}: ${describeTrial(trial)}`);
    return trial;
  };

  await cluster.start(size);
  const traffic = new Traffic(cluster.nodes);
  await traffic.fill();
  const nodesPerCore = Math.max(size / availableParallelism(), 1);
  log("warm-up", await traffic.saturate(WARM_UP_CPU_SECONDS * nodesPerCore));
  const unlimited = log("no quotas", await traffic.saturate(TRIAL_SECONDS));
  // Pipelined commands take other paths through the code.
  log("warm-up", await traffic.offer(unlimited.rate / 2, TRIAL_SECONDS));

  cgroups.forEach((cgroup, index) => {
    writeFileSync(join(cgroup, "cgroup.procs"), String(cluster.nodes[index]?.pid));
  });
  const saturated = log("saturated", await traffic.saturate(2 * TRIAL_SECONDS));
  const offer = async (rate: number) => log("search", await traffic.offer(rate, TRIAL_SECONDS));
  const highest = await findHighestRate(offer, FIRST_RATE_SHARE * saturated.rate, settings);
  if (highest === undefined) {
    throw new RangeError(`${size} nodes kept the latency at no rate: raise --p50-ms or --p99-ms`);
  }
  return { size, unlimited, saturated, highest };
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
