// Bulk writes. An import makes the same quorum writes as SET, but in batches.
import { setTimeout } from "node:timers/promises";
import type { NodeProcess } from "@dnd/harness";
import {
  counterKey,
  createValue,
  DATABASES,
  randomTtlSeconds,
  sessionKey,
  SESSIONS_PER_COUNTER,
} from "./data_set.ts";
import type { Deployment } from "./deployment.ts";
import { WORKLOADS } from "./workload.ts";

/** With their counters, these fit in one of an import's batches. */
const BATCH_SESSIONS = 490;
const CONCURRENT_BATCHES = 3;
const MAX_ATTEMPTS = 10;
const RETRY_DELAY_MS = 1000;

/** An interrupted fill repeats at most this many sessions. */
const CHECKPOINT_SESSIONS = 20_000;

const SAMPLE_TTL_MS = 120_000;
const MIN_LEAD_MS = 300;

export const DATA_PREFIX = `redis/${DATABASES.permanent}/`;
export const EXPIRING_PREFIX = `redis/${DATABASES.expiring}/`;
const MISSED_PREFIX = `redis/${DATABASES.missed}/`;

/** Adds the sessions and counters that the directories lack. */
export async function fill(
  deployment: Deployment,
  sessionCount: number,
  signal: AbortSignal,
): Promise<void> {
  const { manifest, members } = deployment;
  const linesOf = (index: number) => dataLines(index, WORKLOADS[manifest.workload].valueBytes());

  while (manifest.filled < sessionCount) {
    const startedAt = performance.now();
    const start = manifest.filled;
    const end = Math.min(start + CHECKPOINT_SESSIONS, sessionCount);

    deployment.save({ attempted: Math.max(end, manifest.attempted) });
    await importRange(members, linesOf, { start, end, signal });
    deployment.save({ filled: end });

    const rate = (1000 * (end - start)) / (performance.now() - startedAt);
    console.error(`  filled ${end} of ${sessionCount}, ${rate.toFixed()} a second`);
  }
}

/** Writes further sessions that share an expiry time, and returns that time before it has come. */
export async function writeExpiring(
  { members }: Deployment,
  count: number,
  signal: AbortSignal,
): Promise<number> {
  const timeWrites = async (end: number, expiresAt: number) => {
    const startedAt = performance.now();
    const linesOf = (index: number) => [sessionLine(EXPIRING_PREFIX, index, expiresAt)];
    await importRange(members, linesOf, { start: 0, end, signal });
    return performance.now() - startedAt;
  };

  // The time has to be chosen before the first write, so estimate the duration from a sample.
  const sampleCount = Math.min(count, CHECKPOINT_SESSIONS);
  const sampleMs = await timeWrites(sampleCount, Date.now() + SAMPLE_TTL_MS);

  for (let leadMs = (1.5 * sampleMs * count) / sampleCount + MIN_LEAD_MS; ; leadMs *= 2) {
    const expiresAt = Math.ceil(Date.now() + leadMs);
    await timeWrites(count, expiresAt);
    if (Date.now() < expiresAt) {
      return expiresAt;
    }
  }
}

/** Writes new sessions through the running nodes. */
export async function writeMissed(
  deployment: Deployment,
  count: number,
  signal: AbortSignal,
): Promise<void> {
  const start = deployment.manifest.missed ?? 0;
  const end = start + count;
  const linesOf = (index: number) => [
    sessionLine(MISSED_PREFIX, index, Date.now() + 1000 * randomTtlSeconds()),
  ];
  deployment.save({ missed: end });
  await importRange(deployment.running, linesOf, { start, end, signal });
}

/** Returns the lines that import a session, and the counter that goes with it, if any. */
export function dataLines(index: number, valueBytes: number): string[] {
  const lines = [
    sessionLine(DATA_PREFIX, index, Date.now() + 1000 * randomTtlSeconds(), valueBytes),
  ];
  if (index % SESSIONS_PER_COUNTER === 0) {
    const key = DATA_PREFIX + counterKey(index / SESSIONS_PER_COUNTER);
    lines.push(JSON.stringify({ key, contentType: "text/plain", value: "0" }));
  }
  return lines;
}

/** Nothing here needs escaping, and `JSON.stringify()` would inspect every character. */
function sessionLine(prefix: string, index: number, expiresAt: number, bytes?: number): string {
  const value = createValue(index, 0, bytes);
  return (
    `{"key":"${prefix}${sessionKey(index)}","contentType":"application/octet-stream",` +
    `"expiresAt":${expiresAt},"encoding":"base64","value":"${value.toString("base64")}"}`
  );
}

export async function importRange(
  nodes: readonly NodeProcess[],
  linesOf: (index: number) => string[],
  { start, end, signal }: { start: number; end: number; signal: AbortSignal },
): Promise<void> {
  let next = start;
  const runWorker = async (_: unknown, worker: number) => {
    while (next < end) {
      const length = Math.min(BATCH_SESSIONS, end - next);
      const lines = Array.from({ length }, () => linesOf(next++)).flat();
      await importBatch(nodes[worker % nodes.length] as NodeProcess, lines, signal);
    }
  };
  await Promise.all(Array.from({ length: CONCURRENT_BATCHES }, runWorker));
}

async function importBatch(
  { client }: NodeProcess,
  lines: string[],
  signal: AbortSignal,
): Promise<void> {
  for (let attempt = 1; attempt <= MAX_ATTEMPTS; attempt++) {
    const problem = await client
      .import(lines, { signal })
      .then(({ failed }) => failed[0]?.detail, String);
    if (problem === undefined) {
      return;
    }
    await setTimeout(RETRY_DELAY_MS, undefined, { signal });
    console.error(`  a batch has failed: ${problem}`);
  }
  throw new Error(`Cannot import a batch in ${MAX_ATTEMPTS} attempts`);
}
