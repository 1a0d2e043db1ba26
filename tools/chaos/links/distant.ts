// Links whose round trip dominates the latency. The client is next to its node, and no two
// requests write the same key.
import type { KeyValue } from "@dnd/api";
import { median, select } from "@dnd/harness";
import {
  degradeAll,
  fill,
  latenciesAtRate,
  latencyMs,
  REDIS_PREFIX,
  RedisPool,
  type Testbed,
} from "./testbed.ts";

const RATE = 40;
const SAMPLES_ALONE = 15;
const SAMPLES_AT_RATE = 160;
const MAX_SLOWDOWN = 1.25;
const COMPARE_AND_SET = `
  if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("SET", KEYS[1], ARGV[2]) end`;

interface Operation {
  name: string;
  /** The key is one of `keys`, all of which exist. */
  run: (
    key: string,
    context: { http: KeyValue; redis: RedisPool; keys: string[] },
  ) => Promise<unknown>;
}

const OPERATIONS: readonly Operation[] = [
  ...httpOperations(" at `one`", { r: "one", w: "one" }),
  ...httpOperations("", {}),
  {
    name: "PUT if absent",
    run: (key, { http }) => http.put(`new/${key}`, 2, { ifNoneMatch: "*" }),
  },
  { name: "Redis GET", run: (key, { redis }) => redis.call("GET", key) },
  { name: "Redis EXISTS", run: (key, { redis }) => redis.call("EXISTS", key) },
  {
    name: "Redis MGET of 10 keys",
    run: (_key, { redis, keys }) => redis.call("MGET", ...keys.slice(0, 10)),
  },
  { name: "Redis SET", run: (key, { redis }) => redis.call("SET", key, "2") },
  { name: "Redis INCR", run: (key, { redis }) => redis.call("INCR", key) },
  {
    name: "Redis script that writes",
    run: (key, { redis }) => redis.call("EVAL", COMPARE_AND_SET, "1", key, "1", "2"),
  },
];

function httpOperations(suffix: string, { r, w }: { r?: "one"; w?: "one" }): Operation[] {
  return [
    { name: `GET${suffix}`, run: (key, { http }) => http.get(REDIS_PREFIX + key, { r }) },
    { name: `PUT${suffix}`, run: (key, { http }) => http.put(REDIS_PREFIX + key, 2, { w }) },
    { name: `DELETE${suffix}`, run: (key, { http }) => http.delete(REDIS_PREFIX + key, { w }) },
    { name: `list${suffix}`, run: (key, { http }) => http.list({ prefix: REDIS_PREFIX + key, r }) },
  ];
}

export async function concurrentCommands(testbed: Testbed): Promise<void> {
  await degradeAll(testbed, { delayMs: 30 });

  for (const operation of select(OPERATIONS, "Redis GET,Redis SET,Redis INCR")) {
    const [aloneMs, atRateMs] = await medianLatencies(testbed, operation);
    testbed.check(
      atRateMs <= MAX_SLOWDOWN * aloneMs,
      `${operation.name} at ${RATE}/s takes at most ${MAX_SLOWDOWN} times as long as alone: ` +
        `${atRateMs.toFixed(0)} against ${aloneMs.toFixed(0)} ms`,
    );
  }
}

/** Prints a Markdown table of median latencies in milliseconds, for the documentation. */
export async function latencyTable(testbed: Testbed): Promise<void> {
  const header = ["Operation"];
  const rows = new Map(OPERATIONS.map((operation) => [operation, [operation.name]]));

  for (const roundTripMs of [1, 60]) {
    await degradeAll(testbed, { delayMs: roundTripMs / 2 });
    header.push(`${roundTripMs} ms, alone`, `${roundTripMs} ms, ${RATE}/s`);

    for (const [operation, cells] of rows) {
      const latencies = await medianLatencies(testbed, operation);
      cells.push(...latencies.map((ms) => ms.toFixed(ms < 10 ? 1 : 0)));
    }
  }

  for (const cells of [header, header.map(() => "---"), ...rows.values()]) {
    console.log(`| ${cells.join(" | ")} |`);
  }
}

async function medianLatencies(
  { nodes: [node], check }: Testbed,
  { name, run }: Operation,
): Promise<[aloneMs: number, atRateMs: number]> {
  using redis = new RedisPool(node);
  const keys = await fill(node, {
    count: SAMPLES_ALONE + SAMPLES_AT_RATE,
    value: Buffer.from("1"),
  });
  const request = (key: string) => run(key, { http: node.client, redis, keys });

  // The larger sample comes first, because warming up hardly moves its median.
  const atRate = await latenciesAtRate(request, {
    keys: keys.slice(SAMPLES_ALONE),
    perSecond: RATE,
  });
  const alone: number[] = [];
  for (const key of keys.slice(0, SAMPLES_ALONE)) {
    alone.push(await latencyMs(() => request(key)));
  }

  const failures = [...alone, ...atRate].filter((ms) => !Number.isFinite(ms)).length;
  if (failures > 0) {
    check(false, `every ${name} succeeds: ${failures} of ${keys.length} failed`);
  }
  return [median(alone), median(atRate)];
}
