// Three dnd nodes with the default options.
import { createClient } from "@dnd/client";
import { NODE_COUNT } from "../../comparison/systems/system.ts";
import { connectIoredis } from "./redis.ts";
import type { System } from "./system.ts";

export const dndWithClient: System = {
  name: "dnd",
  label: "dnd, `@dnd/client` at quorum",
  programs: [],

  async deploy(cluster) {
    await cluster.start(NODE_COUNT);
    const { nodes } = cluster;
    const urls = nodes.map(({ url }) => url);

    // A client sends all calls to its home, so the fault could miss a single client.
    const clients = urls.map((_, home) =>
      createClient({
        urls: [...urls.slice(home), ...urls.slice(0, home)],
        inOrder: true,
        consistency: "quorum",
      }),
    );
    return {
      servers: nodes,
      writers: clients,
      findVictim: () => nodes[0]?.host.address,
      closeClients: () => Promise.all(clients.map((client) => client.close())),
    };
  },
};

export const dndWithIoredis: System = {
  name: "dnd-ioredis",
  label: "dnd, ioredis",
  programs: [],

  async deploy(cluster) {
    await cluster.start(NODE_COUNT);
    const { nodes } = cluster;
    const seeds = nodes.map(({ host, redisClusterPort }) => `${host.address}:${redisClusterPort}`);
    return { servers: nodes, ...(await connectIoredis(seeds)) };
  },
};
