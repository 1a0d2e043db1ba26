// Measures latency and CPU time against the offered load. The rate rises in steps, at each of which
// the systems take turns, until it has saturated them all.
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import { Cluster, cpuTimeMs } from "@dnd/harness";
import { describeEnvironment, withInstalledDrivers } from "../../comparison/environment.ts";
import { serverCpuMs, waitUntilIdle } from "../../comparison/measure.ts";
import { type Outcome, runCommand, schedule } from "../load.ts";
import type { Bench } from "../phases.ts";
import type { PhaseControl } from "../recorder.ts";
import { countErrors, summarize } from "../report.ts";
import { createWorkload } from "../workload.ts";
import { startEtcd } from "./etcd.ts";
import { formatPoint, isSaturated, type Point } from "./points.ts";

/** The JIT compiler needs tens of thousands of commands, so the warm-up lasts for several steps. */
const WARM_UP_STEPS = 2;

/** Allows 20 s for the work that a step leaves behind, which would slow the other system down. */
const MAX_IDLE_POLLS = 200;

interface System {
  name: Point["system"];
  pids: number[];
  runCommand: (dueAt: number) => Promise<Outcome>;
}

export const CURVE_PHASE = {
  name: "curve",

  run: async (bench: Bench): Promise<void> => {
    await bench.load.stop();
    await bench.recorder.measure("curve", (control) => measureCurve(bench, control));
  },
};

async function measureCurve(
  { deployment, load, options }: Bench,
  { note, signal }: PhaseControl,
): Promise<void> {
  const { workload, nodes, cacheSize } = options;
  const isComparable = workload === "uniform" && nodes === 3 && cacheSize === undefined;
  const cases = withInstalledDrivers(isComparable ? [{ drivers: [{ programs: ["etcd"] }] }] : []);
  const environment = describeEnvironment(cases);

  deployment.members.forEach((node) => load.add(node));
  const pids = deployment.members.map(({ pid }) => pid);
  const name = cacheSize === undefined ? "dnd" : (`dnd, ${cacheSize}` as const);
  const systems = new Set<System>([{ name, pids, runCommand: (dueAt) => load.run(dueAt) }]);

  await using etcdCluster = new Cluster();
  if (environment.versions.etcd !== undefined) {
    const etcd = await startEtcd(etcdCluster, options.keys);
    const commands = createWorkload(options);
    const route = () => ({ name: "etcd", send: etcd.send });
    systems.add({
      name: "etcd",
      pids: etcd.pids,
      runCommand: (dueAt) => runCommand(commands, route, dueAt),
    });
  }

  for (const system of systems) {
    await measureStep(system, options.rate, WARM_UP_STEPS * options.steadySeconds);
  }

  const points: Point[] = [];
  for (const rate of options.curveRates) {
    for (const system of systems) {
      signal.throwIfAborted();
      const point = await measureStep(system, rate, options.steadySeconds);
      console.log(formatPoint(point));
      points.push(point);
      note({ curve: { ...environment, points } });
      if (isSaturated(point)) {
        systems.delete(system);
      }
    }
  }
}

/** @throws after a wrong reply */
async function measureStep(system: System, rate: number, seconds: number): Promise<Point> {
  const startedAt = performance.now();
  const cpuMsBefore = { servers: serverCpuMs(system), generator: cpuTimeMs(process.pid) };

  const pending: Promise<Outcome>[] = [];
  const stop = schedule(rate, (dueAt) => pending.push(system.runCommand(dueAt)));
  await setTimeout(1000 * seconds);
  stop();

  // The step lasts until its backlog has drained, so a system that falls behind gets a lower rate.
  const outcomes = await Promise.all(pending);
  const elapsedMs = performance.now() - startedAt;
  const serverCores = (serverCpuMs(system) - cpuMsBefore.servers) / elapsedMs;
  const generatorCores = (cpuTimeMs(process.pid) - cpuMsBefore.generator) / elapsedMs;
  await waitUntilIdle(system, MAX_IDLE_POLLS);

  const wrong = outcomes.find(({ isWrong }) => isWrong);
  if (wrong !== undefined) {
    throw new Error(`${wrong.command} ${wrong.detail}`);
  }

  const summary = summarize(outcomes);
  return {
    system: system.name,
    offeredRate: rate,
    achievedRate: (1000 * (summary.commands - countErrors(summary))) / elapsedMs,
    failed: countErrors(summary),
    errors: summary.errors,
    p50Ms: summary.p50Ms,
    p99Ms: summary.p99Ms,
    serverCores,
    generatorCores,
  };
}
