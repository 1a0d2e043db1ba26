import { join } from "node:path";
import { percentile, pollUntil } from "./measure.ts";
import { fetchClusterInfo, type NodeServer, startNode, waitUntilReady } from "./servers.ts";
import { generateKeys, type Load, preload, sendLoad } from "./workload.ts";

const KEY_COUNT = 200_000;

/** Polling more often would take CPU time away from the transfer. */
const POLL_INTERVAL_MS = 200;

const READ_LOAD: Load = { method: "GET", keys: generateKeys(1000), concurrency: 4 };

/** Measures how fast a new node receives its data, and how much that slows down the source. */
export async function measureBootstrap(directory: string): Promise<void> {
  const sourceDir = join(directory, "source");
  await preload(sourceDir, KEY_COUNT);
  const source = await startNode({ dataDir: sourceDir });
  await waitUntilReady([source]);

  const seconds = await bootstrapNode(source, join(directory, "first"));
  console.log(`bootstrap: a new node receives ${Math.round(KEY_COUNT / seconds)} keys per second`);

  // The first load only warms up the read path.
  await sendLoad(source, READ_LOAD);
  const idleLatenciesMs = await sendLoad(source, READ_LOAD);
  const busyLatenciesMs = await readDuring(
    source,
    bootstrapNode(source, join(directory, "second")),
  );

  const slowdown = percentile(busyLatenciesMs, 0.99) / percentile(idleLatenciesMs, 0.99);
  console.log(`bootstrap: the source's p99 GET latency is ${slowdown.toFixed(1)}x its idle p99`);
}

/** Adds a node to the cluster, and returns the seconds that it takes to receive every key. */
async function bootstrapNode(seed: NodeServer, dataDir: string): Promise<number> {
  const node = await startNode({ dataDir, seeds: [seed.gossipAddress] });
  const startedAt = performance.now();

  const hasAllKeys = async () => (await fetchClusterInfo(node)).keys === KEY_COUNT;
  await pollUntil(hasAllKeys, { intervalMs: POLL_INTERVAL_MS });
  return (performance.now() - startedAt) / 1000;
}

/** Reads from a node until `task` settles, and returns the latencies in milliseconds. */
async function readDuring(node: NodeServer, task: Promise<unknown>): Promise<number[]> {
  let isFinished = false;
  const finished = task.finally(() => {
    isFinished = true;
  });

  const latenciesMs: number[] = [];
  while (!isFinished) {
    latenciesMs.push(...(await sendLoad(node, { ...READ_LOAD, requestCount: 100 })));
  }

  await finished;
  return latenciesMs;
}
