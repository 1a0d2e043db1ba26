// Runs a suite against each installed system, with only one system running at a time.
import { Cluster, localHost } from "@dnd/harness";
import pLimit from "p-limit";
import { type Measurement, runClosedLoop, type Timing } from "./closed_loop.ts";
import { dnd } from "./systems/dnd.ts";
import { etcd } from "./systems/etcd.ts";
import { redis } from "./systems/redis.ts";
import { CONCURRENCY, type Deployment, type Driver, type Level } from "./systems/system.ts";
import { keyOf, randomValue, type Suite, type Workload } from "./workloads.ts";

export const SYSTEMS = [dnd, etcd, redis];
export const LEVELS: readonly Level[] = ["quorum", "one"];

/** For a natively compiled server, the warm-up is only for the client and the connections. */
const MAX_NATIVE_WARM_UP_MS = 2000;

const LOAD_BATCH_SIZE = 100;
const LOAD_CONCURRENCY = 8;

export interface CaseResult extends Measurement {
  workload: string;
  level: Level;
  /** The name of the driver. */
  system: string;
}

/** Prints progress, and returns a result for every case. Failed requests do not end the run. */
export async function runSuite(
  suite: Suite,
  { warmUpMs, durationMs }: Timing,
): Promise<CaseResult[]> {
  const results: CaseResult[] = [];

  for (const system of SYSTEMS) {
    if (system.version() === undefined) {
      console.log(`${system.name}: skipped, because no such program is on the PATH`);
      continue;
    }

    console.log(`${system.name}: starting, and loading ${suite.recordCount} records`);
    await using cluster = new Cluster({
      host: localHost("127.0.0.1"),
      flags: ["--log-level=error"],
    });
    const deployment = await system.start(cluster);
    await loadRecords(deployment, suite);

    const options = {
      warmUpMs: system.hasJit ? warmUpMs : Math.min(warmUpMs, MAX_NATIVE_WARM_UP_MS),
      durationMs,
      pids: deployment.pids,
      hasJit: system.hasJit,
    };
    for (const driver of deployment.drivers) {
      results.push(...(await runWorkloads(driver, suite.workloads, options)));
    }
  }
  return results;
}

async function loadRecords(
  deployment: Deployment,
  { recordCount, valueBytes }: Suite,
): Promise<void> {
  const batchCount = Math.ceil(recordCount / LOAD_BATCH_SIZE);
  const batchStarts = Array.from({ length: batchCount }, (_, batch) => batch * LOAD_BATCH_SIZE);

  await pLimit(LOAD_CONCURRENCY).map(batchStarts, (start) => {
    const length = Math.min(LOAD_BATCH_SIZE, recordCount - start);
    return deployment.load(
      Array.from({ length }, (_, offset) => [keyOf(start + offset), randomValue(valueBytes)]),
    );
  });
}

async function runWorkloads(
  driver: Driver,
  workloads: readonly Workload[],
  { hasJit, ...options }: Timing & { pids: number[]; hasJit: boolean },
): Promise<CaseResult[]> {
  const results: CaseResult[] = [];
  const connections = await Promise.all(
    Array.from({ length: CONCURRENCY }, async (_, worker) => driver.connect(worker)),
  );

  for (const { name, operations, run } of workloads) {
    const offeredLevels = LEVELS.filter((level) =>
      operations.every((operation) => driver.levels[operation].includes(level)),
    );

    for (const level of offeredLevels) {
      const workers = connections.map((connection) => () => run(connection, level));
      // The first case also has to compile the code that all requests share.
      const warmUpMs = hasJit && results.length === 0 ? 4 * options.warmUpMs : options.warmUpMs;
      const measurement = await runClosedLoop(workers, { ...options, warmUpMs });
      results.push({ workload: name, level, system: driver.name, ...measurement });

      const { opsPerSecond, firstError } = measurement;
      const failure = firstError === undefined ? "" : `; first error: ${firstError}`;
      console.log(`${driver.name}: ${name}, ${level}: ${Math.round(opsPerSecond)} ops/s${failure}`);
    }
  }

  for (const connection of connections) {
    await connection.close();
  }
  return results;
}
