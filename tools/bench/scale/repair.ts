import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { createClient } from "@dnd/client";
import { storePath } from "@dnd/harness";
import { VersionedMap } from "@dnd/store";
import { versionTime } from "@dnd/store/replica";
import { percentile } from "../measure.ts";
import { type NodeServer, startNode, stopNode, waitUntilReady } from "../servers.ts";
import { VALUE } from "../workload.ts";
import { copyDataSet, type DataSet, keyAt } from "./data_set.ts";
import { Measurement, waitForNode } from "./measurement.ts";

const MISSED_WRITE_COUNT = 50_000;
const BATCH_SIZE = 500;

/** The client pauses this long after each write. */
const WRITE_PAUSE_MS = 5;

/** Measures how long a restarted replica takes to fetch the writes that it has missed. */
export async function measureRepair(directory: string, dataSet: DataSet): Promise<void> {
  const currentDir = join(directory, "current");
  const staleDir = join(directory, "stale");
  await copyDataSet(dataSet, currentDir);
  await copyDataSet(dataSet, staleDir);

  const current = await startNode({ dataDir: currentDir });
  const staleOptions = { dataDir: staleDir, seeds: [current.gossipAddress] };
  const beforeOutage = await startNode(staleOptions);
  await waitUntilReady([current, beforeOutage]);
  await stopNode(beforeOutage);

  const outageStartedAt = Date.now();
  const missedKeys = scatteredKeys(dataSet);
  await overwrite(current, missedKeys);

  const writing = new AbortController();
  const latenciesMs = writeUntilAborted(current, writing.signal);
  const measurement = new Measurement(`repair of ${missedKeys.length} missed writes`);
  measurement.watch("current replica", current);
  const stale = await startNode(staleOptions);
  measurement.watch("stale replica", stale);
  await waitForNode(stale);
  await measurement.report();

  writing.abort();
  const latencies = await latenciesMs;
  console.log(
    `  client: ${latencies.length} PUTs, p99 ${percentile(latencies, 0.99).toFixed()} ms`,
  );

  // The stale replica is killed, so that it cannot fetch anything after it has reported ready.
  await stopNode(stale, "SIGKILL");
  await stopNode(current);
  await verifyRepair(missedKeys, { currentDir, staleDir, outageStartedAt });
}

/** Returns evenly spaced keys of the data set. Hashing scatters them over the buckets. */
function scatteredKeys({ keyCount }: DataSet): string[] {
  const length = Math.min(MISSED_WRITE_COUNT, keyCount);
  return Array.from({ length }, (_, index) => keyAt(Math.floor((index * keyCount) / length)));
}

async function overwrite(node: NodeServer, keys: readonly string[]): Promise<void> {
  const client = createClient({ urls: [`http://${node.httpAddress}`] });

  for (let start = 0; start < keys.length; start += BATCH_SIZE) {
    const batch = keys.slice(start, start + BATCH_SIZE);
    await client.batch(batch.map((key) => ({ op: "put", key, value: VALUE })));
  }
}

/** Writes new keys one after another, and returns the latencies in milliseconds. */
async function writeUntilAborted(node: NodeServer, signal: AbortSignal): Promise<number[]> {
  const client = createClient({ urls: [`http://${node.httpAddress}`] });
  const latenciesMs: number[] = [];

  while (!signal.aborted) {
    const startedAt = performance.now();
    await client.put(`live/${latenciesMs.length}`, VALUE);
    latenciesMs.push(performance.now() - startedAt);
    await setTimeout(WRITE_PAUSE_MS);
  }
  return latenciesMs;
}

/** Checks the stores themselves, rather than trusting the node's readiness. */
async function verifyRepair(
  missedKeys: readonly string[],
  {
    currentDir,
    staleDir,
    outageStartedAt,
  }: { currentDir: string; staleDir: string; outageStartedAt: number },
): Promise<void> {
  await using current = await VersionedMap.open(storePath(currentDir));
  await using stale = await VersionedMap.open(storePath(staleDir));

  const unrepaired = missedKeys.filter((key) => {
    const version = stale.entry(key)?.version ?? "";
    return version !== current.entry(key)?.version || versionTime(version) < outageStartedAt;
  });
  if (unrepaired.length > 0) {
    throw new Error(`${unrepaired.length} of the missed writes were not repaired`);
  }
}
