import { mkdtempSync, rmSync } from "node:fs";
import { constants, tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { stopAllServers } from "./servers.ts";

/** Prints its results. `directory` is empty, and is removed afterwards. */
export type Benchmark = (directory: string) => Promise<void> | void;

/** Returns the benchmark that `--only` names, or all of them. Exits if the name is unknown. */
export function selectBenchmarks(
  benchmarks: Record<string, Benchmark>,
  only: string | undefined,
): Benchmark[] {
  const selected = Object.entries(benchmarks).filter(
    ([name]) => only === undefined || name === only,
  );

  if (selected.length === 0) {
    console.error(`Unknown benchmark "${only}". Choose from ${Object.keys(benchmarks).join(", ")}`);
    process.exit(2);
  }
  return selected.map(([, benchmark]) => benchmark);
}

/** Runs benchmarks in order. Servers and directories do not outlive a failure or an interrupt. */
export async function runBenchmarks(benchmarks: readonly Benchmark[]): Promise<void> {
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    process.on(signal, () => process.exit(128 + constants.signals[signal]));
  }

  for (const benchmark of benchmarks) {
    const directory = mkdtempSync(join(tmpdir(), "dnd-bench-"));
    const cleanUp = () => {
      void stopAllServers();
      // A server that is being killed can still create a file.
      rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
    };

    process.once("exit", cleanUp);
    try {
      await benchmark(directory);
    } finally {
      await stopAllServers();
      cleanUp();
      process.off("exit", cleanUp);
    }
  }
}
