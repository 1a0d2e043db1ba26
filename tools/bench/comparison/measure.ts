// Runs the cases in rounds. A machine's speed drifts, so every round measures every driver once,
// and the drivers of a case run back to back. The servers stay up throughout, because a restart
// would discard the work of the JIT compiler.
import { readFileSync } from "node:fs";
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import { Cluster, cpuTimeMs } from "@dnd/harness";
import type { Case } from "./cases.ts";
import type { Deployment, Driver, Sample, System, Workload } from "./systems/system.ts";

/** Sizes the warm-up of a tool that takes a request count. Later runs use the last throughput. */
const INITIAL_OPS_PER_SECOND_PER_WORKER = 50;

/** Fewer requests would not have a 99th percentile. */
const MIN_REQUEST_COUNT = 200;

const IDLE_POLL_MS = 100;
const IDLE_CPU_MS_PER_POLL = 10;
const MAX_IDLE_POLLS = 8;

const MS_PER_CLOCK_TICK = 10;

const THROTTLE_PAUSE_MS = 90;
const THROTTLE_RUN_MS = 10;

export interface Settings {
  /** The length of each measured run. */
  seconds: number;
  warmUpSeconds: number;
  rounds: number;
}

export const DEFAULT_SETTINGS: Settings = { seconds: 3, warmUpSeconds: 4, rounds: 3 };

export interface Measurement extends Sample {
  /** User and system time per operation, of all the server's processes. */
  serverCpuMicros: number;
  /** User and system time per operation, of the load generator. */
  clientCpuMicros: number;
}

/** The measurements of one driver on one case. */
export interface Result {
  case: string;
  title: string;
  driver: string;
  rounds: Measurement[];
}

/** Prints its progress. Rejects as soon as a run has a failed request. */
export async function measureCases(
  cases: readonly Case[],
  { seconds, warmUpSeconds, rounds }: Settings,
): Promise<Result[]> {
  await using cluster = new Cluster();
  const deployments = new Map<System, Deployment>();
  const series = [];

  for (const { name, title, workload, drivers } of cases) {
    for (const driver of drivers) {
      const deployment = deployments.get(driver.system) ?? (await driver.system(cluster));
      deployments.set(driver.system, deployment);

      const result: Result = { case: name, title, driver: driver.name, rounds: [] };
      const opsPerSecond = INITIAL_OPS_PER_SECOND_PER_WORKER * workload.concurrency;
      series.push({ driver, deployment, workload, result, opsPerSecond });
    }
  }

  // The drivers of one system use different code in it, so each needs the system's long warm-up.
  const warmedUp = new Set<Driver>();
  function warmUpSecondsOf(driver: Driver, deployment: Deployment): number {
    const isFirstRow = !warmedUp.has(driver);
    warmedUp.add(driver);
    return Math.max(warmUpSeconds, isFirstRow ? (deployment.warmUpSeconds ?? 0) : 0);
  }

  for (let round = 0; round <= rounds; round++) {
    const isWarmUp = round === 0;
    console.log(isWarmUp ? "Warm-up" : `Round ${round} of ${rounds}`);

    // Reversing the order keeps a driver from always running after the same one.
    for (const each of round % 2 === 0 ? series : series.toReversed()) {
      const label = `${each.result.title}: ${each.driver.name}`;
      const runSeconds = isWarmUp ? warmUpSecondsOf(each.driver, each.deployment) : seconds;
      const options = { ...each, seconds: runSeconds };
      const run = isWarmUp ? warmUp : measure;
      const measurement = await run(each.driver, options).catch((cause: unknown) => {
        throw new Error(`Cannot measure ${label}`, { cause });
      });

      each.opsPerSecond = measurement.opsPerSecond;
      if (!isWarmUp) {
        each.result.rounds.push(measurement);
      }
      console.log(`  ${label}: ${Math.round(measurement.opsPerSecond)} ops/s`);
    }
  }
  return series.map(({ result }) => result);
}

interface MeasureOptions {
  deployment: Deployment;
  workload: Workload;
  /** The expected throughput. */
  opsPerSecond: number;
  seconds: number;
}

/** A tool that takes a request count can end early, and then runs again for the remaining time. */
async function warmUp(driver: Driver, options: MeasureOptions): Promise<Measurement> {
  const first = await measure(driver, options);
  const { opsPerSecond, requestCount } = first;
  const seconds = Math.round(options.seconds - requestCount / opsPerSecond);

  return seconds > 0 ? measure(driver, { ...options, opsPerSecond, seconds }) : first;
}

async function measure(
  driver: Driver,
  { deployment, workload, opsPerSecond, seconds }: MeasureOptions,
): Promise<Measurement> {
  const port = await deployment.findPort();
  const requestCount = Math.max(MIN_REQUEST_COUNT, Math.round(opsPerSecond * seconds));

  const serverStartMs = serverCpuMs(deployment);
  const clientStartMs = clientCpuMs();
  const run = driver.run({ ...workload, port, seconds, requestCount });
  if (workload.hasSlowReplica === true && deployment.preferredPeerPid !== undefined) {
    await throttleDuring(run, deployment.preferredPeerPid);
  }
  const sample = await run;
  const clientMs = clientCpuMs() - clientStartMs;
  if (sample.requestCount === 0) {
    throw new Error("No request finished");
  }

  await waitUntilIdle(deployment);
  return {
    ...sample,
    serverCpuMicros: (1000 * (serverCpuMs(deployment) - serverStartMs)) / sample.requestCount,
    clientCpuMicros: (1000 * clientMs) / sample.requestCount,
  };
}

/** Pauses a process for most of the time, as a low CPU limit would. */
async function throttleDuring(run: Promise<unknown>, pid: number): Promise<void> {
  const ended = Promise.allSettled([run]).then(() => "ended");
  do {
    process.kill(pid, "SIGSTOP");
    await setTimeout(THROTTLE_PAUSE_MS);
    process.kill(pid, "SIGCONT");
  } while ((await Promise.race([ended, setTimeout(THROTTLE_RUN_MS)])) !== "ended");
}

/** Lets deferred work, such as replication, count against its own run instead of the next one. */
export async function waitUntilIdle(
  deployment: Pick<Deployment, "pids">,
  maxPolls = MAX_IDLE_POLLS,
): Promise<void> {
  for (let poll = 0; poll < maxPolls; poll++) {
    const startMs = serverCpuMs(deployment);
    await setTimeout(IDLE_POLL_MS);
    if (serverCpuMs(deployment) - startMs <= IDLE_CPU_MS_PER_POLL) {
      return;
    }
  }
}

export function serverCpuMs({ pids }: Pick<Deployment, "pids">): number {
  return pids.reduce((sum, pid) => sum + cpuTimeMs(pid), 0);
}

/** Sums `utime`, `stime`, `cutime` and `cstime`: this process, and the tools that have exited. */
function clientCpuMs(): number {
  const stat = readFileSync("/proc/self/stat", "utf8");
  const ticks = stat.slice(stat.lastIndexOf(")")).split(" ").slice(12, 16);
  return MS_PER_CLOCK_TICK * ticks.reduce((sum, text) => sum + Number(text), 0);
}
