// A Redis primary with two asynchronous replicas, all with `appendfsync always`. The primary serves
// every request, and acknowledges a write after its own fsync, like dnd with `w=one`.
import { once } from "node:events";
import { mkdirSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { waitUntil } from "@dnd/harness";
import {
  type Driver,
  freePorts,
  HOST,
  KEY_COUNT,
  NODE_COUNT,
  readNumber,
  type Run,
  runTool,
  type Sample,
  type System,
  VALUE_BYTES,
} from "./system.ts";

/** `redis-benchmark` picks keys at random. This many writes per key are all but sure to hit it. */
const LOAD_WRITES_PER_KEY = 20;
const LOAD_PIPELINE_DEPTH = 1000;

const system: System = async (cluster) => {
  const ports = await freePorts(NODE_COUNT);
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
  await waitUntil("the Redis replicas are online", () => hasAllReplicas(primaryPort));

  await runTool("redis-benchmark", [
    ...["-h", HOST, "-p", primaryPort, "-t", "set", "-d", VALUE_BYTES, "-r", KEY_COUNT],
    ...["-n", LOAD_WRITES_PER_KEY * KEY_COUNT, "-c", 1, "-P", LOAD_PIPELINE_DEPTH],
  ]);
  return { pids, findPort: () => primaryPort };
};

/** The counterpart of wrk: one connection for each request in flight. */
export const redis: Driver = {
  name: "Redis",
  programs: ["redis-server", "redis-benchmark"],
  system,
  run: (run) => runBenchmark(run, ["-c", run.concurrency]),
};

/** The counterpart of a client that batches: all requests in flight share one round trip. */
export const pipelinedRedis: Driver = {
  ...redis,
  name: "Redis, pipelined",
  run: (run) => runBenchmark(run, ["-c", 1, "-P", run.concurrency]),
};

async function hasAllReplicas(port: number): Promise<boolean> {
  const socket = connect(port, HOST).end("INFO replication\r\n");
  const [info] = (await once(socket, "data")) as [Buffer];
  return info.toString().match(/state=online/g)?.length === NODE_COUNT - 1;
}

/** The tool exits with code 1 at the first error reply. */
async function runBenchmark(run: Run, connectionFlags: (string | number)[]): Promise<Sample> {
  const { operation, keyCount, port, requestCount } = run;
  const test = { put: "set", get: "get", increment: "incr" }[operation];

  const output = await runTool("redis-benchmark", [
    ...["-h", HOST, "-p", port, "-t", test, "-d", VALUE_BYTES, "-r", keyCount],
    ...["-n", requestCount, "--csv", ...connectionFlags],
  ]);
  const [header = [], row = []] = output.split("\n").map((line) => line.split(","));
  const read = (column: string) => readNumber(row[header.indexOf(`"${column}"`)] ?? "", /"(.+)"/);

  return {
    requestCount,
    opsPerSecond: read("rps"),
    p50Ms: read("p50_latency_ms"),
    p99Ms: read("p99_latency_ms"),
  };
}
