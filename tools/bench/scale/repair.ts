import { setTimeout } from "node:timers/promises";
import { type Cluster, type NodeProcess, percentile, storePath } from "@dnd/harness";
import { VersionedMap } from "@dnd/store";
import { versionTime } from "@dnd/store/replica";
import { copyDataSet, keyAt, VALUE } from "./data_set.ts";
import { Measurement, waitForNode } from "./measurement.ts";

const MISSED_WRITE_COUNT = 50_000;
const BATCH_SIZE = 500;

/** The client pauses this long after each write. */
const WRITE_PAUSE_MS = 5;

/** The smaller of the two stores has this fraction of the keys. */
const BASELINE_FRACTION = 0.1;

/**
 * Measures how long a restarted replica takes to get the writes that it has missed, with two sizes
 * of the store. The ratio is 1 if the cost depends only on what was missed.
 */
export async function measureRepair(cluster: Cluster, keyCount: number): Promise<void> {
  const baselineCount = Math.ceil(keyCount * BASELINE_FRACTION);
  const missedCount = Math.min(MISSED_WRITE_COUNT, baselineCount);

  const baselineSeconds = await timeRepair(cluster, baselineCount, missedCount);
  const seconds = await timeRepair(cluster, keyCount, missedCount);
  const ratio = (seconds / baselineSeconds).toFixed(2);
  console.log(`repair time at ${keyCount} keys relative to ${baselineCount}: ${ratio}`);
}

/** Returns the seconds from the restart until the replica is ready. */
async function timeRepair(
  cluster: Cluster,
  keyCount: number,
  missedCount: number,
): Promise<number> {
  const current = cluster.define(`current-${keyCount}`);
  const stale = cluster.define(`stale-${keyCount}`);
  await copyDataSet(keyCount, current);
  await copyDataSet(keyCount, stale);

  await current.start();
  await stale.start([current]);
  await waitForNode(stale);
  await stale.stop();

  const outageStartedAt = Date.now();
  const missedKeys = scatteredKeys(keyCount, missedCount);
  await overwrite(current, missedKeys);

  const writing = new AbortController();
  const latenciesMs = writeUntilAborted(current, writing.signal);
  const measurement = new Measurement(
    `repair of ${missedCount} missed writes among ${keyCount} keys`,
  );
  measurement.watch(current);
  await stale.start([current]);
  measurement.watch(stale);
  await waitForNode(stale);
  const seconds = measurement.report();

  writing.abort();
  const latencies = await latenciesMs;
  console.log(
    `  client: ${latencies.length} PUTs, p99 ${percentile(latencies, 0.99).toFixed()} ms`,
  );

  console.log(`  anti-entropy: ${await countScannedPages([current, stale])} pages scanned`);

  // The stale replica is killed, so that it cannot fetch anything after it has reported ready.
  await stale.kill();
  await current.stop();
  await verifyRepair(missedKeys, current.dataDir, stale.dataDir, outageStartedAt);
  return seconds;
}

/** Returns how many pages of versions the nodes have requested since they started. */
async function countScannedPages(nodes: readonly NodeProcess[]): Promise<number> {
  let count = 0;
  for (const { url } of nodes) {
    const metrics = await (await fetch(new URL("/metrics", url))).text();
    const match = /^dnd_rpc_duration_seconds_count\{.*rpc="ListVersions".*\} (\d+)$/m.exec(metrics);
    count += Number(match?.[1] ?? 0);
  }
  return count;
}

/** Returns evenly spaced keys of the data set. Hashing scatters them over the buckets. */
function scatteredKeys(keyCount: number, length: number): string[] {
  return Array.from({ length }, (_, index) => keyAt(Math.floor((index * keyCount) / length)));
}

async function overwrite({ client }: NodeProcess, keys: readonly string[]): Promise<void> {
  for (let start = 0; start < keys.length; start += BATCH_SIZE) {
    const batch = keys.slice(start, start + BATCH_SIZE);
    await client.batch(batch.map((key) => ({ op: "put", key, value: VALUE })));
  }
}

/** Writes new keys one after another, and returns the latencies in milliseconds. */
async function writeUntilAborted({ client }: NodeProcess, signal: AbortSignal): Promise<number[]> {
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
  currentDir: string,
  staleDir: string,
  outageStartedAt: number,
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
