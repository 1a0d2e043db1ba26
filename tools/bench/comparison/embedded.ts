// What an embedded node adds to the cost of its store. Single operations are too short to time
// without distorting them, so this measures rounds, and alternates them to cancel out drift.
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { Cluster, median } from "@dnd/harness";
import { createNode } from "@dnd/server";
import { VersionedMap } from "@dnd/store";
import type { Timing } from "./closed_loop.ts";
import { CONCURRENCY } from "./systems/system.ts";
import { keyOf, randomValue, SMALL_VALUE_BYTES } from "./workloads.ts";

const OPERATIONS_PER_ROUND = 2048;
const HOT_KEY = "hot";

type Operation = (index: number) => unknown;

/** Elapsed microseconds per operation, in the median round. */
export interface EmbeddedResult {
  operation: "get" | "put";
  nodeMicros: number;
  mapMicros: number;
}

/** Compares `node.get` with `map.get` for one hot key, and concurrent `node.put` with `map.set`. */
export async function measureEmbedded(timing: Timing): Promise<EmbeddedResult[]> {
  await using cluster = new Cluster();
  const { directory } = cluster;
  await using map = await VersionedMap.open(join(directory, "map"), { sync: true });
  await using node = await createNode({ dataDir: join(directory, "node"), durability: "sync" });

  const value = randomValue(SMALL_VALUE_BYTES);
  await map.set(HOT_KEY, value);
  await node.put(HOT_KEY, value);

  const get = await compare(
    { node: () => node.get(HOT_KEY), map: () => map.get(HOT_KEY) },
    { ...timing, concurrency: 1 },
  );
  const put = await compare(
    {
      node: (index) => node.put(keyOf(index), value),
      map: (index) => map.set(keyOf(index), value),
    },
    { ...timing, concurrency: CONCURRENCY },
  );
  return [
    { operation: "get", ...get },
    { operation: "put", ...put },
  ];
}

async function compare(
  { node, map }: { node: Operation; map: Operation },
  { warmUpMs, durationMs, concurrency }: Timing & { concurrency: number },
): Promise<Omit<EmbeddedResult, "operation">> {
  async function alternateFor(ms: number) {
    const endsAt = performance.now() + ms;
    const nodeRounds: number[] = [];
    const mapRounds: number[] = [];

    do {
      nodeRounds.push(await timeRound(node, concurrency));
      mapRounds.push(await timeRound(map, concurrency));
    } while (performance.now() < endsAt);
    return { nodeMicros: median(nodeRounds), mapMicros: median(mapRounds) };
  }

  await alternateFor(warmUpMs);
  return alternateFor(durationMs);
}

/** Returns the elapsed microseconds per operation. */
async function timeRound(operation: Operation, concurrency: number): Promise<number> {
  // Cached reads never return to the event loop, which the node's timers need.
  await setImmediate();

  let startedCount = 0;
  async function runWorker(): Promise<void> {
    while (startedCount < OPERATIONS_PER_ROUND) {
      const result = operation(startedCount++);
      // `map.get` is synchronous, and awaiting it would inflate the baseline.
      if (result instanceof Promise) {
        await result;
      }
    }
  }

  const startedAt = performance.now();
  await Promise.all(Array.from({ length: concurrency }, runWorker));
  return (1000 * (performance.now() - startedAt)) / OPERATIONS_PER_ROUND;
}
