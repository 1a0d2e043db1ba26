// A Redis primary with two asynchronous replicas, all with `appendfsync always`. The primary serves
// every request, and acknowledges a write after its own fsync, like dnd with `w=one`.
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { waitUntil } from "@dnd/harness";
import { loadClient } from "../../clients.ts";
import {
  type Connection,
  freePorts,
  installedVersion,
  type KeyValuePair,
  NODE_COUNT,
  roundRobin,
  type System,
} from "./system.ts";

interface RedisClient {
  on(event: "error", listener: () => void): this;
  connect(): Promise<this>;
  sendCommand<T>(command: string[]): Promise<T>;
  get(key: string): Promise<string | null>;
  set(key: string, value: string): Promise<unknown>;
  destroy(): void;
}

const { createClient } = loadClient<{ createClient: (options: object) => RedisClient }>(
  "@redis/client",
);

export const redis: System = {
  name: "redis-server",
  hasJit: false,
  version: () => installedVersion("redis-server"),

  async start(cluster) {
    const ports = await freePorts(NODE_COUNT);
    const primaryPort = roundRobin(ports, 0);

    const pids = ports.map((port) => {
      const dataDir = join(cluster.directory, `${port}`);
      mkdirSync(dataDir, { recursive: true });

      return cluster.spawnServer("redis-server", [
        ...["--bind", "127.0.0.1", "--port", `${port}`, "--dir", dataDir],
        ...["--appendonly", "yes", "--appendfsync", "always", "--repl-diskless-sync-delay", "0"],
        // Snapshots and log rewrites run in child processes, whose CPU time would go uncounted.
        ...["--save", "", "--auto-aof-rewrite-percentage", "0"],
        ...(port === primaryPort ? [] : ["--replicaof", "127.0.0.1", `${primaryPort}`]),
      ]);
    });
    await waitUntil("the replicas are online", () => hasAllReplicas(primaryPort));

    return {
      pids,
      load: (records) => load(primaryPort, records),
      drivers: [
        {
          name: "Redis",
          levels: { get: ["one"], put: ["one"], increment: [] },
          connect: () => connect(primaryPort),
        },
      ],
    };
  },
};

function openClient(port: number) {
  const client = createClient({ socket: { host: "127.0.0.1", port, reconnectStrategy: false } });
  // A connection error also rejects the pending commands, which is where it is reported.
  return client.on("error", () => {}).connect();
}

async function sendOnce<T>(port: number, command: string[]): Promise<T> {
  const client = await openClient(port);
  try {
    return await client.sendCommand<T>(command);
  } finally {
    client.destroy();
  }
}

async function hasAllReplicas(port: number): Promise<boolean> {
  const info = await sendOnce<string>(port, ["INFO", "replication"]);
  return info.match(/state=online/g)?.length === NODE_COUNT - 1;
}

async function load(port: number, records: KeyValuePair[]): Promise<void> {
  await sendOnce(port, ["MSET", ...records.flat()]);
}

async function connect(port: number): Promise<Connection> {
  const client = await openClient(port);
  return {
    async get(key) {
      const value = await client.get(key);
      if (value === null) {
        throw new Error("Key not found");
      }
      return value.length;
    },
    put: (key, value) => client.set(key, value),
    close: () => client.destroy(),
  };
}
