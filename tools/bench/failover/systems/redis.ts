// Redis Cluster in its smallest recommended layout: three primaries with one replica each.
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { eventually, type Host, waitUntil } from "@dnd/harness";
import { Cluster as ClusterClient, type ClusterOptions } from "ioredis";
import { NODE_COUNT, runTool } from "../../comparison/systems/system.ts";
import { addHosts, type Deployment, parseValue, type Store, type System } from "./system.ts";

/** Each server has a network namespace of its own, in which the default port is free. */
const PORT = 6379;

/** Among this many hash tags, each primary is all but sure to own one. */
const TAG_COUNT = 64;

/** The value serves as the version. An empty one stands for an absent key. */
const COMPARE_AND_SET = `
  if (redis.call("GET", KEYS[1]) or "") ~= ARGV[1] then return 0 end
  redis.call("SET", KEYS[1], ARGV[2])
  return 1`;

/** By default, the client can stay with a silent primary, however soon another takes over. */
const TUNED_IOREDIS: ClusterOptions = {
  slotsRefreshInterval: 200,
  slotsRefreshTimeout: 200,
  redisOptions: { socketTimeout: 1000, connectTimeout: 1000 },
};

export const defaultRedis: System = {
  name: "redis",
  label: "Redis Cluster, ioredis, defaults",
  programs: ["redis-server", "redis-cli"],
  deploy: deployWith([]),
};

export const tunedRedis: System = {
  ...defaultRedis,
  name: "redis-tuned",
  label: "Redis Cluster, ioredis, both tuned",
  deploy: deployWith(
    ["--cluster-node-timeout", "1000", "--appendonly", "yes", "--appendfsync", "always"],
    TUNED_IOREDIS,
  ),
};

function deployWith(flags: string[], clientOptions?: ClusterOptions): System["deploy"] {
  return async (cluster, network) => {
    const hosts = await addHosts(network, 2 * NODE_COUNT);
    const servers = hosts.map((host) => {
      const dataDir = join(cluster.directory, host.address);
      mkdirSync(dataDir);

      const args = ["--cluster-enabled", "yes", "--protected-mode", "no", "--dir", dataDir];
      const pid = cluster.spawnServer(...host.command("redis-server", [...args, ...flags]));
      return { host, pid };
    });

    const waitForReplies = (command: string, pattern: RegExp, count: number) =>
      waitUntil(
        `${count} replies to ${command} match ${pattern}`,
        async () => (await countReplies(hosts, command, pattern)) === count,
      );
    const seeds = hosts.map(({ address }) => `${address}:${PORT}`);

    await waitForReplies("PING", /PONG/, hosts.length);
    await runTool("redis-cli", [
      ...["--cluster", "create", ...seeds],
      ...["--cluster-replicas", 1, "--cluster-yes"],
    ]);
    // A replica cannot take over until it has synchronized, and the voters know its role.
    await waitForReplies("ROLE", /^connected$/m, NODE_COUNT);
    await waitForReplies(
      "CLUSTER NODES",
      new RegExp(`(slave.*){${NODE_COUNT}}`, "s"),
      hosts.length,
    );
    await waitForReplies("CLUSTER INFO", /cluster_state:ok/, hosts.length);

    return {
      servers,
      ...(await connectIoredis(seeds, clientOptions)),
      // Until a deposed primary steps down, it still has the writes that it is about to discard.
      settle: () => waitForReplies("ROLE", /^master/, NODE_COUNT),
    };
  };
}

/** A server that is down does not count. */
async function countReplies(hosts: Host[], command: string, pattern: RegExp): Promise<number> {
  const replies = await Promise.allSettled(
    hosts.map(({ address }) => runTool("redis-cli", ["-h", address, ...command.split(" ")])),
  );
  return replies.filter((reply) => reply.status === "fulfilled" && pattern.test(reply.value))
    .length;
}

/** Shares one client among a store for each primary, whose keys have a hash tag that it owns. */
export async function connectIoredis(
  seeds: string[],
  options: ClusterOptions = {},
): Promise<Omit<Deployment, "servers">> {
  const client = new ClusterClient(seeds, options);
  // A connection error matters only if it fails or delays a call, which the load records.
  client.on("error", () => undefined);
  const primaryOf = (slot: number) => client.slots[slot]?.[0]?.split(":")[0];

  const slots = await Promise.all(
    Array.from({ length: TAG_COUNT }, (_, tag) => client.cluster("KEYSLOT", String(tag))),
  );
  const tags = await eventually(() => {
    client.refreshSlotsCache();
    const tagsByPrimary = new Map(slots.map((slot, tag) => [primaryOf(slot), tag]));
    assert.equal(tagsByPrimary.size, NODE_COUNT, "The slot map must have every primary");
    return [...tagsByPrimary.values()];
  });

  return {
    stores: tags.map((tag) => storeOf(client, `{${tag}}`)),
    findVictim: () => primaryOf(0),
    closeClients: () => client.disconnect(),
  };
}

function storeOf(client: ClusterClient, prefix: string): Store {
  return {
    get: async (key) => parseValue(await client.get(prefix + key)),
    put: (key, value) => client.set(prefix + key, value),
    increment: (key, by) => client.incrby(prefix + key, by),
    async compareAndSet(key, value, version = "") {
      const reply = await client.eval(COMPARE_AND_SET, 1, prefix + key, version, value);
      return reply === 1 ? String(value) : undefined;
    },
  };
}
