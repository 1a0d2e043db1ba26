// The data set and the HTTP load generator of the benchmarks.
import { once } from "node:events";
import { Agent, type IncomingMessage, request } from "node:http";
import { storePath } from "@dnd/harness";
import { VersionedMap } from "@dnd/store";

/** The value of every key: a JSON document of about 100 bytes. */
export const VALUE = JSON.stringify({ name: "Jack", text: "x".repeat(80) });

const PRELOAD_BATCH_SIZE = 1000;

export interface Load {
  method: "GET" | "PUT";
  /** The requests cycle through these keys. */
  keys: readonly string[];
  /** Default: 2,000. */
  requestCount?: number;
  /** The number of requests in flight. Default: 64. */
  concurrency?: number;
}

/** Returns the keys `user/0`, `user/1` and so on. */
export function generateKeys(count: number): string[] {
  return Array.from({ length: count }, (_, index) => `user/${index}`);
}

/** Writes keys directly into the store of a node that has not started yet. */
export async function preload(dataDir: string, keyCount: number): Promise<void> {
  const keys = generateKeys(keyCount);
  const map = await VersionedMap.open(storePath(dataDir), { sync: false });

  for (let start = 0; start < keyCount; start += PRELOAD_BATCH_SIZE) {
    const batch = keys.slice(start, start + PRELOAD_BATCH_SIZE);
    await Promise.all(batch.map((key) => map.set(key, VALUE)));
  }
  await map.close();
}

/** Sends requests over keep-alive connections, and returns their latencies in milliseconds. */
export async function sendLoad(
  { httpAddress }: { httpAddress: string },
  { method, keys, requestCount = 2_000, concurrency = 64 }: Load,
): Promise<number[]> {
  const agent = new Agent({ keepAlive: true, maxSockets: concurrency });
  const body = method === "PUT" ? VALUE : undefined;
  const headers = body === undefined ? {} : { "Content-Length": body.length };
  const latenciesMs: number[] = [];
  let sentCount = 0;

  async function runWorker(): Promise<void> {
    while (sentCount < requestCount) {
      const key = keys[sentCount % keys.length];
      sentCount++;

      const startedAt = performance.now();
      const outgoing = request(`http://${httpAddress}/kv/${key}`, { method, agent, headers });
      const [response] = (await once(outgoing.end(body), "response")) as [IncomingMessage];
      await once(response.resume(), "end");
      latenciesMs.push(performance.now() - startedAt);
    }
  }

  await Promise.all(Array.from({ length: concurrency }, runWorker));
  agent.destroy();
  return latenciesMs;
}
