// What an embedded node adds to the cost of its store. Single operations are too short to time
// without distorting them, so this measures rounds, and alternates them to cancel out drift.
//
//     npx nx run bench:embedded
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { Cluster, median, runProgram } from "@dnd/harness";
import { createNode } from "@dnd/server";
import { VersionedMap } from "@dnd/store";

const WARM_UP_MS = 5000;
const DURATION_MS = 4000;
const WRITE_CONCURRENCY = 64;
const VALUE_BYTES = 100;
const OPERATIONS_PER_ROUND = 2048;
const HOT_KEY = "hot";

type Operation = (index: number) => unknown;

await runProgram(async () => {
  await using cluster = new Cluster();
  const { directory } = cluster;
  await using map = await VersionedMap.open(join(directory, "map"), { sync: true });
  await using node = await createNode({ dataDir: join(directory, "node"), durability: "sync" });

  const value = randomBytes(VALUE_BYTES / 2).toString("hex");
  await map.set(HOT_KEY, value);
  await node.put(HOT_KEY, value);

  console.table({
    "get, one hot key": await compare(
      { node: () => node.get(HOT_KEY), map: () => map.get(HOT_KEY) },
      1,
    ),
    "put, concurrent": await compare(
      {
        node: (index) => node.put(`user${index}`, value),
        map: (index) => map.set(`user${index}`, value),
      },
      WRITE_CONCURRENCY,
    ),
  });
});

/** Returns the elapsed microseconds per operation in the median round, and their ratio. */
async function compare({ node, map }: { node: Operation; map: Operation }, concurrency: number) {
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

  await alternateFor(WARM_UP_MS);
  const { nodeMicros, mapMicros } = await alternateFor(DURATION_MS);
  return {
    "node µs": nodeMicros.toFixed(1),
    "map µs": mapMicros.toFixed(1),
    ratio: (nodeMicros / mapMicros).toFixed(2),
  };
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
