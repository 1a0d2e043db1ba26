// The load generator. Each worker starts its next operation when the previous one has finished.
// The workers keep running from the warm-up into the measurement, so that it has no ramp-up.
import { createHistogram } from "node:perf_hooks";
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import { cpuTimeMs } from "@dnd/harness";

/** Keeps operations that fail without any I/O from starving the event loop. */
const ERROR_PAUSE_MS = 1;

export interface Timing {
  warmUpMs: number;
  durationMs: number;
}

export interface Measurement {
  /** Successful operations only. */
  opsPerSecond: number;
  errorCount: number;
  firstError?: string;
  /** This and the following figures are absent if no operation succeeded. */
  p50Ms?: number;
  p99Ms?: number;
  /** User and system time of all server processes per operation. Measured only on Linux. */
  serverCpuMicros?: number;
  /** The load generator's fraction of the CPU time that it and the servers used together. */
  generatorCpuShare?: number;
}

/** Runs each worker in a loop, and measures the operations that finish after the warm-up. */
export async function runClosedLoop(
  workers: readonly (() => Promise<unknown>)[],
  { warmUpMs, durationMs, pids }: Timing & { pids: readonly number[] },
): Promise<Measurement> {
  const latenciesNs = createHistogram();
  let phase: "warm-up" | "measurement" | "finished" = "warm-up";
  let errorCount = 0;
  let firstError: string | undefined;

  async function loop(operation: () => Promise<unknown>): Promise<void> {
    while (phase !== "finished") {
      const startedAt = process.hrtime.bigint();
      try {
        await operation();
        if (phase === "measurement") {
          latenciesNs.record(process.hrtime.bigint() - startedAt);
        }
      } catch (error) {
        // A request that hangs during the measurement fails only after it, and must be counted.
        if (phase !== "warm-up") {
          errorCount++;
          firstError ??= error instanceof Error ? error.message : String(error);
        }
        await setTimeout(ERROR_PAUSE_MS);
      }
    }
  }

  const loops = workers.map(loop);
  await setTimeout(warmUpMs);
  phase = "measurement";
  const before = readClocks(pids);
  await setTimeout(durationMs);
  phase = "finished";
  const after = readClocks(pids);
  await Promise.all(loops);

  const { count } = latenciesNs;
  if (count === 0) {
    return { opsPerSecond: 0, errorCount, firstError: firstError ?? "No operation finished" };
  }

  const serverMs = after.serverMs - before.serverMs;
  const generatorMs = after.generatorMs - before.generatorMs;
  return {
    opsPerSecond: (1000 * count) / (after.wallMs - before.wallMs),
    errorCount,
    firstError,
    p50Ms: latenciesNs.percentile(50) / 1e6,
    p99Ms: latenciesNs.percentile(99) / 1e6,
    ...(serverMs > 0 && {
      serverCpuMicros: (1000 * serverMs) / count,
      generatorCpuShare: generatorMs / (generatorMs + serverMs),
    }),
  };
}

function readClocks(pids: readonly number[]) {
  const { user, system } = process.cpuUsage();
  const serverTimesMs = process.platform === "linux" ? pids.map(cpuTimeMs) : [];

  return {
    wallMs: performance.now(),
    generatorMs: (user + system) / 1000,
    serverMs: serverTimesMs.reduce((sum, ms) => sum + ms, 0),
  };
}
