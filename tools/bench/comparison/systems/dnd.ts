// Up to three `dnd` processes with the default options, so each has a replica of every key.
import { createClient } from "@dnd/client";
import { localHost, startCluster } from "@dnd/harness";
import { benchmarkKeyOf, runUnpipelined } from "./redis_benchmark.ts";
import {
  type Driver,
  HOST,
  KEY_COUNT,
  NODE_COUNT,
  randomValue,
  type Run,
  runWorkers,
  type Sample,
  type System,
} from "./system.ts";
import { runWrk } from "./wrk.ts";

const LOAD_BATCH_SIZE = 100;

/** The JIT compiler takes about half of this to finish with the request path. */
const WARM_UP_SECONDS = 30;

/** How clients reach the nodes, and the keys that their load generators ask for. */
const PROTOCOLS = {
  http: { port: "httpPort", keyOf: (index: number) => `user${index}` },
  redis: { port: "redisPort", keyOf: (index: number) => `redis/0/${benchmarkKeyOf(index)}` },
} as const;

function defineSystem(protocol: keyof typeof PROTOCOLS, nodeCount: number): System {
  const { port, keyOf } = PROTOCOLS[protocol];

  return async (cluster) => {
    const defineNode = (index: number) =>
      cluster.define(`dnd-${protocol}-${index + 1}-of-${nodeCount}`, {
        host: localHost(HOST),
        flags: ["--log-level=error"],
        redis: protocol === "redis",
      });
    const coordinator = defineNode(0);
    const peers = Array.from({ length: nodeCount - 1 }, (_, index) => defineNode(index + 1));
    const nodes = [coordinator, ...peers];
    await startCluster(nodes);

    const { client } = coordinator;
    for (let start = 0; start < KEY_COUNT; start += LOAD_BATCH_SIZE) {
      const keys = Array.from({ length: LOAD_BATCH_SIZE }, (_, offset) => keyOf(start + offset));
      await Promise.all(keys.map((key) => client.put(key, randomValue(), { w: "all" })));
    }
    const pids = nodes.map(({ pid }) => pid);
    const byId = nodes.toSorted((a, b) => (a.id < b.id ? -1 : 1));
    const preferredPeerPid = byId[(byId.indexOf(coordinator) + 1) % nodeCount]?.pid;
    return {
      pids,
      preferredPeerPid,
      warmUpSeconds: WARM_UP_SECONDS,
      findPort: () => coordinator[port],
    };
  };
}

const system = defineSystem("http", NODE_COUNT);

export const dndWithWrk: Driver = { name: "dnd, wrk", programs: ["wrk"], system, run: runWrk };

export const dndWithClient: Driver = { name: "dnd, client", programs: [], system, run: runClient };

/** The Redis port runs every command at its default level, which is `quorum`. */
export const dndWithRedisPort: Driver = {
  name: "dnd, Redis port",
  programs: ["redis-benchmark"],
  system: defineSystem("redis", NODE_COUNT),
  run: runUnpipelined,
};

export const standaloneDnd: Driver = { ...dndWithRedisPort, system: defineSystem("redis", 1) };

/** Shares one client with the default options among workers that each await one call at a time. */
async function runClient(run: Run): Promise<Sample> {
  const { operation, level, keyCount, port } = run;
  await using client = createClient({ urls: [`http://${HOST}:${port}`] });

  const value = randomValue();
  const put = (index: number) => client.put(`user${index}`, value, { w: level });
  const get = async (index: number) => {
    if ((await client.get(`user${index}`, { r: level })) === undefined) {
      throw new Error(`Cannot find user${index}`);
    }
  };
  const call = {
    put,
    get,
    mixed: (index: number) => (Math.random() < 0.5 ? put(index) : get(index)),
    increment: (index: number) => client.increment(`counter${index}`, { w: level }),
  }[operation];

  return await runWorkers(run, () => call(Math.floor(Math.random() * keyCount)));
}
