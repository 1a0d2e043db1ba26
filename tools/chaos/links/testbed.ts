import { randomBytes } from "node:crypto";
import { setTimeout } from "node:timers/promises";
import type { Cluster, LinkConditions, NamespaceNetwork, NodeProcess } from "@dnd/harness";
import { Redis } from "ioredis";

/** The prefix under which the HTTP API sees the keys of Redis clients. */
export const REDIS_PREFIX = "redis/0/";
const BATCH_BYTES = 500_000;
const MAX_BATCH_LENGTH = 1000;
const COMMAND_TIMEOUT_MS = 60_000;

/** A new cluster of three nodes, whose links are sound. */
export interface Testbed {
  cluster: Cluster;
  network: NamespaceNetwork;
  nodes: [NodeProcess, NodeProcess, NodeProcess];
  /** Prints an expectation with its figures. One that is not met fails the experiment. */
  check: (isMet: boolean, description: string) => void;
}

/** Gives each concurrent command a connection of its own, as independent clients would have. */
export class RedisPool implements Disposable {
  readonly #url: string;
  readonly #all: Redis[] = [];
  readonly #idle: Redis[] = [];

  constructor(node: NodeProcess) {
    this.#url = node.redisUrl;
  }

  async call(command: string, ...args: (string | Buffer)[]): Promise<unknown> {
    const redis = this.#idle.pop() ?? this.#connect();
    try {
      return await redis.callBuffer(command, ...args);
    } finally {
      this.#idle.push(redis);
    }
  }

  [Symbol.dispose](): void {
    this.#all.forEach((redis) => redis.disconnect());
  }

  #connect(): Redis {
    const redis = new Redis(this.#url, {
      enableReadyCheck: false,
      commandTimeout: COMMAND_TIMEOUT_MS,
    });
    this.#all.push(redis);
    return redis;
  }
}

export async function degradeAll(
  { network, nodes }: Testbed,
  conditions: LinkConditions,
): Promise<void> {
  await Promise.all(nodes.map(({ host }) => network.degrade(host, conditions)));
}

/** Stores a value under new Redis keys, and returns those. */
export async function fill(
  node: NodeProcess,
  { count, value, w = "all" }: { count: number; value: Buffer; w?: "quorum" | "all" },
): Promise<string[]> {
  const prefix = randomBytes(4).toString("hex");
  const keys = Array.from({ length: count }, (_, index) => `${prefix}-${index}`);
  const puts = keys.map((key) => ({ op: "put" as const, key: REDIS_PREFIX + key, value }));
  const batchLength = Math.min(Math.ceil(BATCH_BYTES / value.length), MAX_BATCH_LENGTH);

  while (puts.length > 0) {
    const results = await node.client.batch(puts.splice(0, batchLength), { w });
    const failure = results.find((result) => "error" in result);
    if (failure !== undefined) {
      throw new Error(`Cannot store the initial values on ${node.name}`, { cause: failure });
    }
  }
  return keys;
}

export async function keyCount(node: NodeProcess): Promise<number> {
  return (await node.client.cluster()).keys;
}

/** Returns how long a request takes to succeed, which is forever if it fails. */
export async function latencyMs(request: () => Promise<unknown>): Promise<number> {
  const start = performance.now();
  return request().then(
    () => performance.now() - start,
    () => Infinity,
  );
}

/** Starts one request for each key, with Poisson arrivals, and returns their latencies. */
export async function latenciesAtRate(
  request: (key: string) => Promise<unknown>,
  { keys, perSecond }: { keys: readonly string[]; perSecond: number },
): Promise<number[]> {
  const latencies: Promise<number>[] = [];
  let arrival = performance.now();

  for (const key of keys) {
    arrival -= (Math.log(1 - Math.random()) * 1000) / perSecond;
    await setTimeout(Math.max(0, arrival - performance.now()));
    latencies.push(latencyMs(() => request(key)));
  }
  return Promise.all(latencies);
}

/** Repeats a step for as long as a measurement takes. */
export async function repeatDuring<T>(
  step: () => Promise<unknown>,
  measure: () => Promise<T>,
): Promise<T> {
  let isMeasuring = true;
  async function repeat(): Promise<void> {
    while (isMeasuring) {
      await step();
    }
  }

  const [result] = await Promise.all([measure().finally(() => (isMeasuring = false)), repeat()]);
  return result;
}

export function secondsSince(start: number): number {
  return Math.round((performance.now() - start) / 100) / 10;
}
