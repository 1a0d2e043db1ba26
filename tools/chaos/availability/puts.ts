import { setTimeout } from "node:timers/promises";
import type { NodeProcess } from "@dnd/harness";
import { NEW_KEY_PUTS, type Stream } from "../recovery/streams.ts";

const REQUEST_TIMEOUT_MS = 15_000;
const READ_CONCURRENCY = 8;
const READ_RETRY_MS = 500;
const CONVERGENCE_TIMEOUT_MS = 60_000;

/** These bypass the client, whose retries and failover would hide that a node refuses writes. */
export const DIRECT_PUTS: Stream = {
  ...NEW_KEY_PUTS,
  perSecond: 5,
  async send(key, { home }) {
    const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
    const response = await fetch(`${home.url}/kv/${key}`, { method: "PUT", body: key, signal });
    const body = await response.text();
    if (!response.ok) {
      throw new Error(`${response.status} ${body}`);
    }
  },
};

/** Returns the keys that a node still does not find after a minute, without a quorum to help. */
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
      const response = await fetch(`${node.url}/kv/${key}?r=one`, { signal });
      if ((await response.text()) !== key) {
        missing.push(key);
      }
    }
  };
  await Promise.all(Array.from({ length: READ_CONCURRENCY }, runClient));
  return missing;
}
