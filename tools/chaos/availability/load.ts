import { setTimeout } from "node:timers/promises";
import type { NodeProcess } from "@dnd/harness";

const PUT_INTERVAL_MS = 100;
const REQUEST_TIMEOUT_MS = 15_000;
const READ_CONCURRENCY = 8;
const READ_RETRY_MS = 500;
const CONVERGENCE_TIMEOUT_MS = 60_000;

/** One plain PUT. Its value is its key. */
export interface Put {
  key: string;
  latencyMs: number;
  /** Absent if the write was acknowledged. */
  error?: string;
}

/**
 * Writes new keys through a node at a fixed rate. Requests do not wait for each other, because a
 * client that did would send fewer of them exactly while they are slow (coordinated omission).
 */
export async function sendPuts(
  node: NodeProcess,
  { prefix, durationMs }: { prefix: string; durationMs: number },
): Promise<Put[]> {
  const startedAt = performance.now();

  const put = async (key: string): Promise<Put> => {
    const sentAt = performance.now();
    const error = await findError(`${node.url}/kv/${key}`, { method: "PUT", body: key });
    return { key, latencyMs: performance.now() - sentAt, error };
  };

  const puts: Promise<Put>[] = [];
  for (let offsetMs = 0; offsetMs < durationMs; offsetMs += PUT_INTERVAL_MS) {
    await setTimeout(Math.max(0, startedAt + offsetMs - performance.now()));
    puts.push(put(`${prefix}-${node.name}-${puts.length}`));
  }
  return Promise.all(puts);
}

/** Returns the keys that a plain read through a node still does not find after a minute. */
export async function findUnreadable(node: NodeProcess, keys: string[]): Promise<string[]> {
  let remaining = await readKeys(node, keys);

  // The first pass does not count, or a slow machine would leave no time for a second one.
  const deadline = performance.now() + CONVERGENCE_TIMEOUT_MS;
  while (remaining.length > 0 && performance.now() < deadline) {
    await setTimeout(READ_RETRY_MS);
    remaining = await readKeys(node, remaining);
  }
  return remaining;
}

/** Returns the keys that were not found. */
async function readKeys(node: NodeProcess, keys: string[]): Promise<string[]> {
  const missing: string[] = [];
  // The clients share this iterator, so each key goes to one of them.
  const queue = keys.values();

  const runClient = async () => {
    for (const key of queue) {
      const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
      const response = await fetch(`${node.url}/kv/${key}`, { signal });
      if ((await response.text()) !== key) {
        missing.push(key);
      }
    }
  };
  await Promise.all(Array.from({ length: READ_CONCURRENCY }, runClient));
  return missing;
}

async function findError(url: string, request: RequestInit): Promise<string | undefined> {
  try {
    const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
    const response = await fetch(url, { ...request, signal });
    const body = await response.text();
    return response.ok ? undefined : `${response.status} ${body}`;
  } catch (error) {
    return (error as Error).message;
  }
}
