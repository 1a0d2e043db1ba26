// A Redis primary, alone or with two asynchronous replicas, all with `appendfsync always`. The
// primary serves every request, and acknowledges a write after its own fsync, as dnd does at
// `w=one`.
import { once } from "node:events";
import { mkdirSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { type Cluster, waitUntil } from "@dnd/harness";
import { runPipelined, runUnpipelined } from "./redis_benchmark.ts";
import {
  type Driver,
  freePorts,
  HOST,
  KEY_COUNT,
  NODE_COUNT,
  runTool,
  type System,
  VALUE_BYTES,
} from "./system.ts";

/** `redis-benchmark` picks keys at random. This many writes per key are all but sure to hit it. */
const LOAD_WRITES_PER_KEY = 20;
const LOAD_PIPELINE_DEPTH = 1000;

/** Starts a primary and its replicas, without any keys. */
export async function startRedis(
  cluster: Cluster,
  nodeCount: number,
): Promise<{ pids: number[]; port: number }> {
  const ports = await freePorts(nodeCount);
  const [primaryPort] = ports;

  const pids = ports.map((port) => {
    const dataDir = join(cluster.directory, `redis${port}`);
    mkdirSync(dataDir);

    return cluster.spawnServer("redis-server", [
      ...["--bind", HOST, "--port", `${port}`, "--dir", dataDir],
      ...["--appendonly", "yes", "--appendfsync", "always", "--repl-diskless-sync-delay", "0"],
      // Snapshots and log rewrites run in child processes, whose CPU time would go uncounted.
      ...["--save", "", "--auto-aof-rewrite-percentage", "0"],
      ...(port === primaryPort ? [] : ["--replicaof", HOST, `${primaryPort}`]),
    ]);
  });
  await waitUntil("Redis and its replicas are online", () =>
    hasReplicas(primaryPort, nodeCount - 1),
  );
  return { pids, port: primaryPort };
}

function defineSystem(nodeCount: number): System {
  return async (cluster) => {
    const { pids, port: primaryPort } = await startRedis(cluster, nodeCount);

    await runTool("redis-benchmark", [
      ...["-h", HOST, "-p", primaryPort, "-t", "set", "-d", VALUE_BYTES, "-r", KEY_COUNT],
      ...["-n", LOAD_WRITES_PER_KEY * KEY_COUNT, "-c", 1, "-P", LOAD_PIPELINE_DEPTH],
    ]);
    return { pids, findPort: () => primaryPort };
  };
}

export const redis: Driver = {
  name: "Redis",
  programs: ["redis-server", "redis-benchmark"],
  system: defineSystem(NODE_COUNT),
  run: runUnpipelined,
};

export const pipelinedRedis: Driver = { ...redis, name: "Redis, pipelined", run: runPipelined };

export const standaloneRedis: Driver = { ...redis, system: defineSystem(1) };

async function hasReplicas(port: number, count: number): Promise<boolean> {
  const socket = connect(port, HOST).end("INFO replication\r\n");
  const [info] = (await once(socket, "data")) as [Buffer];
  return [...info.toString().matchAll(/state=online/g)].length === count;
}
