// The worker thread that observes the nodes during a row: their memory, `/health`, and the service
// that a well-behaved client gets. On the main thread, it would also measure the attacker's delays.
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import { parentPort, workerData } from "node:worker_threads";
import { createClient } from "@dnd/client";
import { anonymousMegabytes } from "@dnd/harness";

const SAMPLE_INTERVAL_MS = 50;
const PROBE_INTERVAL_MS = 100;
const HEALTH_TIMEOUT_MS = 30_000;

/** A node that needs more is killed, to protect the machine. */
const KILL_ABOVE_MB = 1500;

export interface MonitorOptions {
  pids: number[];
  urls: string[];
  token: string;
}

export type MonitorRequest = { type: "set-pids"; pids: number[] } | { type: "stop" };

export interface ProbeResult {
  calls: number;
  errors: number;
  firstError?: string;
  slowestMs: number;
}

export interface Observations {
  /** The memory of the largest node in MB, at regular intervals. */
  memorySamples: number[];
  health: ProbeResult;
  client: ProbeResult;
}

const options = workerData as MonitorOptions;
const client = createClient({ urls: options.urls, inOrder: true, token: options.token });
let { pids } = options;
let isStopping = false;

function sampleMemory(): number {
  let largest = 0;
  for (const pid of pids) {
    const megabytes = anonymousMegabytes(pid);
    if (megabytes > KILL_ABOVE_MB) {
      process.kill(pid, "SIGKILL");
      pids = pids.filter((other) => other !== pid);
    }
    largest = Math.max(largest, megabytes);
  }
  return largest;
}

async function checkHealth(): Promise<void> {
  const checks = options.urls.map(async (url) => {
    const signal = AbortSignal.timeout(HEALTH_TIMEOUT_MS);
    const response = await fetch(`${url}/health`, { signal });
    await response.arrayBuffer();
    if (!response.ok) {
      throw new Error(`status ${response.status}`);
    }
  });
  await Promise.all(checks);
}

async function putAndGet(): Promise<void> {
  const value = performance.now();
  await client.put("well-behaved", value, { w: "quorum" });
  if ((await client.get("well-behaved", { r: "quorum" })) !== value) {
    throw new Error("a read did not return the preceding write");
  }
}

async function probeUntilStopped(probe: () => Promise<void>): Promise<ProbeResult> {
  const result: ProbeResult = { calls: 0, errors: 0, slowestMs: 0 };

  while (!isStopping) {
    const startedAt = performance.now();
    try {
      await probe();
    } catch (error) {
      result.errors++;
      result.firstError ??= (error as Error).message;
    }
    result.calls++;
    result.slowestMs = Math.max(result.slowestMs, performance.now() - startedAt);
    await setTimeout(PROBE_INTERVAL_MS);
  }
  return result;
}

parentPort?.on("message", (request: MonitorRequest) => {
  if (request.type === "set-pids") {
    pids = request.pids;
  } else {
    isStopping = true;
  }
});

// The first calls load and compile code, which should not count as slowness of the nodes.
await checkHealth();
await putAndGet();
parentPort?.postMessage("started");

const memorySamples = [sampleMemory()];
setInterval(() => memorySamples.push(sampleMemory()), SAMPLE_INTERVAL_MS);

const [health, served] = await Promise.all([
  probeUntilStopped(checkHealth),
  probeUntilStopped(putAndGet),
]);
parentPort?.postMessage({ memorySamples, health, client: served } satisfies Observations);
