// Timing and statistics for the benchmarks.
import { setTimeout } from "node:timers/promises";

const MEASURED_ROUNDS = 5;

/** Returns the sample below which `fraction` of the samples lie; 0.99 gives the p99. */
export function percentile(samples: readonly number[], fraction: number): number {
  const sorted = samples.toSorted((a, b) => a - b);
  return sorted[Math.floor(sorted.length * fraction)] ?? NaN;
}

export function median(samples: readonly number[]): number {
  return percentile(samples, 0.5);
}

/** Runs a measurement once to warm up the JIT compiler, then returns the next rounds' results. */
export async function repeatAfterWarmUp<T>(measure: () => Promise<T>): Promise<T[]> {
  await measure();

  const results: T[] = [];
  for (let round = 0; round < MEASURED_ROUNDS; round++) {
    results.push(await measure());
  }
  return results;
}

/** Returns epoch milliseconds with sub-millisecond resolution, comparable between processes. */
export function preciseNow(): number {
  return performance.timeOrigin + performance.now();
}

/** @throws if the condition is still false after `timeoutMs`. By default, there is no limit. */
export async function pollUntil(
  condition: () => boolean | Promise<boolean>,
  { intervalMs = 20, timeoutMs = Infinity } = {},
): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  while (!(await condition())) {
    if (performance.now() > deadline) {
      throw new Error(`The condition was not met within ${timeoutMs} ms`);
    }
    await setTimeout(intervalMs);
  }
}
