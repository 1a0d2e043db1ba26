// Three dnd nodes with the default options.
import { hasCode } from "@dnd/api";
import { type Client, createClient } from "@dnd/client";
import type { ClusterOptions } from "ioredis";
import { startingAt } from "../../client_home.ts";
import { NODE_COUNT } from "../../comparison/systems/system.ts";
import { connectIoredis } from "./redis.ts";
import type { Store, System } from "./system.ts";

/** The settings of packages/docs/redis.md. */
const DOCUMENTED_IOREDIS: ClusterOptions = {
  slotsRefreshInterval: 200,
  slotsRefreshTimeout: 200,
  retryDelayOnFailover: 0,
  redisOptions: { commandTimeout: 1000 },
};

export const dndWithClient: System = {
  name: "dnd",
  label: "dnd, `@dnd/client`",
  programs: [],

  async deploy(cluster) {
    await cluster.start(NODE_COUNT);
    const { nodes } = cluster;
    const urls = nodes.map(({ url }) => url);

    // A client sends all calls to its home, so the fault could miss a single client.
    const clients = urls.map((_, home) =>
      createClient({ urls: startingAt(urls, home), inOrder: true }),
    );
    return {
      servers: nodes,
      stores: clients.map(storeOf),
      findVictim: () => nodes[0]?.host.address,
      closeClients: () => Promise.all(clients.map((client) => client.close())),
    };
  },
};

export const dndWithTransactions: System = {
  ...dndWithClient,
  name: "dnd-transactions",
  label: "dnd, transactions",
  runsTransactions: true,
};

export const dndWithIoredis: System = {
  name: "dnd-ioredis",
  label: "dnd, ioredis with defaults",
  programs: [],
  deploy: deployForIoredis(),
};

export const dndWithTunedIoredis: System = {
  name: "dnd-ioredis-tuned",
  label: "dnd, ioredis tuned",
  programs: [],
  deploy: deployForIoredis(DOCUMENTED_IOREDIS),
};

function deployForIoredis(options?: ClusterOptions): System["deploy"] {
  return async (cluster) => {
    await cluster.start(NODE_COUNT);
    const { nodes } = cluster;
    const seeds = nodes.map(({ host, redisClusterPort }) => `${host.address}:${redisClusterPort}`);
    return { servers: nodes, ...(await connectIoredis(seeds, options)) };
  };
}

function storeOf(client: Client): Store {
  return {
    get: (key) => client.get<number>(key),
    put: (key, value) => client.put(key, value),
    increment: (key, by) => client.increment(key, { by }),
    incrementBoth: (keys, by) =>
      client.transaction(keys.map((key) => ({ op: "increment", key, by }))),
    async compareAndSet(key, value, version) {
      const precondition = version === undefined ? { ifNoneMatch: "*" } : { ifMatch: version };
      try {
        return (await client.put(key, value, precondition)).version;
      } catch (error) {
        if (hasCode(error, "precondition-failed")) {
          return undefined;
        }
        throw error;
      }
    },
  };
}
