// A machine's speed drifts by more than most changes are worth, so builds cannot be measured one
// after the other. Each gets clusters, and those take *turns* at the same small amount of work,
// several times a second and in random order. A drift then affects all alike.
//
// Two processes of one build also differ, by when and how V8 compiles their code. Each build
// therefore has several clusters, in which every node coordinates, and each *round* starts new
// ones. V8's own threads work in bursts that would hide a small change, so the report has figures
// without and with them.
//
// The nodes' CPU time includes the turns of the others. Otherwise a build could seem cheaper by
// postponing work, and a compaction would count or not depending on when it ran.
import { randomInt } from "node:crypto";
import process from "node:process";
import { Cluster, shuffle, threadCpuTimes } from "@dnd/harness";
import { waitUntilIdle } from "../comparison/measure.ts";
import type { Case, Connections } from "./cases.ts";
import { type Build, type DataSet, startTarget, type Target, waitForCaches } from "./contenders.ts";

/** Allows a minute for the compactions that follow a start. */
const MAX_IDLE_POLLS = 600;

/** The names of the threads in which V8 compiles code and collects garbage. */
const V8_THREAD = /V8Worker|DelayedTask/;

/** Each worker sends several requests, or a turn would only ramp up and down. */
const PUTS_PER_TURN = { base: 30, perWorker: 5 };

export interface Settings {
  cases: readonly Case[];
  dataSet: DataSet;
  concurrency: number;
  /** Of each build, in each round. */
  clusters: number;
  rounds: number;
  turns: number;
}

/** What the turns of one cluster have taken together. */
export interface Cost {
  build: string;
  requestCount: number;
  elapsedMs: number;
  /** The event loop, the thread pool and compactions. */
  serverCpuMs: number;
  /** The background threads of the compiler and the garbage collector. */
  v8CpuMs: number;
  clientCpuMs: number;
}

/** For the name of each case, the cost of each cluster, in the order of their builds. */
export type Results = Map<string, Cost[]>;

/** What each cluster does in one turn. */
interface Work {
  turn: number;
  sessions: number[];
  concurrency: number;
}

interface Contender {
  target: Target;
  connections: Connections;
  cost: Cost;
}

/** Prints its progress. Rejects as soon as a request has failed. */
export async function measureBuilds(builds: Build[], settings: Settings): Promise<Results> {
  const results: Results = new Map();

  for (let round = 1; round <= settings.rounds; round++) {
    console.log(`Round ${round} of ${settings.rounds}: starting`);
    await using clusters = new AsyncDisposableStack();
    const started: { build: string; target: Target }[] = [];
    for (const build of builds.flatMap((each) => Array<Build>(settings.clusters).fill(each))) {
      const target = await startTarget(clusters.use(new Cluster()), build, settings.dataSet);
      started.push({ build: build.name, target });
    }
    await Promise.all(started.map(({ target }) => waitForCaches(target)));
    await Promise.all(started.map(({ target }) => waitUntilIdle(target, MAX_IDLE_POLLS)));

    for (const benchCase of settings.cases) {
      console.log(`Round ${round} of ${settings.rounds}: ${benchCase.name}`);
      const contenders: Contender[] = [];
      for (const { build, target } of started) {
        const connections = await benchCase.connect(target);
        if (connections !== undefined) {
          contenders.push({ target, connections, cost: emptyCost(build) });
        }
      }

      await measureCase(benchCase, contenders, settings);
      results.getOrInsert(benchCase.name, []).push(...contenders.map(({ cost }) => cost));
    }
  }
  return results;
}

function emptyCost(build: string): Cost {
  return { build, requestCount: 0, elapsedMs: 0, serverCpuMs: 0, v8CpuMs: 0, clientCpuMs: 0 };
}

/** Adds to the cost of each contender. */
async function measureCase(
  { requestsPerPut, concurrency: ownConcurrency }: Case,
  contenders: Contender[],
  settings: Settings,
): Promise<void> {
  const { turns } = settings;
  const { keyCount } = settings.dataSet;
  const concurrency = ownConcurrency ?? settings.concurrency;
  const putCount = PUTS_PER_TURN.base + PUTS_PER_TURN.perWorker * concurrency;
  const length = Math.max(requestsPerPut * putCount, concurrency);
  const alternate = async (turnCount: number, takeTurn: typeof sendAll) => {
    for (let turn = 0; turn < turnCount; turn++) {
      const sessions = Array.from({ length }, () => randomInt(keyCount));
      for (const contender of shuffle(contenders)) {
        await takeTurn(contender, { turn, sessions, concurrency });
      }
    }
  };

  try {
    await alternate(turns / 2, sendAll);
    contenders.forEach((contender) => addCpuTimes(contender, -1));
    await alternate(turns, sendAllTimed);
    contenders.forEach((contender) => addCpuTimes(contender, 1));
  } finally {
    await Promise.all(contenders.map(({ connections }) => connections.close()));
  }
}

async function sendAll(
  { connections }: Contender,
  { turn, sessions, concurrency }: Work,
): Promise<void> {
  const remaining = sessions.values();
  const runWorker = async (_: unknown, worker: number) => {
    for (const index of remaining) {
      await connections.send(index, { worker, turn });
    }
  };
  await Promise.all(Array.from({ length: concurrency }, runWorker));
}

async function sendAllTimed(contender: Contender, work: Work): Promise<void> {
  const { cost } = contender;
  const usageBefore = process.cpuUsage();
  const startedAt = performance.now();
  await sendAll(contender, work);

  const { user, system } = process.cpuUsage(usageBefore);
  cost.elapsedMs += performance.now() - startedAt;
  cost.clientCpuMs += (user + system) / 1000;
  cost.requestCount += work.sessions.length;
}

function addCpuTimes({ target, cost }: Contender, sign: 1 | -1): void {
  for (const pid of target.pids) {
    for (const { name, timeMs } of threadCpuTimes(pid)) {
      cost[V8_THREAD.test(name) ? "v8CpuMs" : "serverCpuMs"] += sign * timeMs;
    }
  }
}
