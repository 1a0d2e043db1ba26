// Three etcd members with the default options, which fsync the Raft log before each commit, driven
// by etcd's own `benchmark` tool. Requests go to the leader, which saves them a hop.
import { join } from "node:path";
import { eventually } from "@dnd/harness";
import {
  type Driver,
  freePorts,
  HOST,
  KEY_COUNT,
  NODE_COUNT,
  randomValue,
  readNumber,
  runTool,
  type Sample,
  VALUE_BYTES,
} from "./system.ts";

/** `benchmark range` can only read the same key again and again. */
const READ_KEY = "user0";

/** Calls that share a gRPC connection also share system calls, so more connections cost more. */
const CONNECTION_COUNT = 1;

const LOAD_CONCURRENCY = 256;

export const etcd: Driver = {
  name: "etcd",
  programs: ["etcd", "benchmark"],

  async system(cluster) {
    const allPorts = await freePorts(2 * NODE_COUNT);
    const ports = allPorts.slice(0, NODE_COUNT);
    const peerUrls = allPorts.slice(NODE_COUNT).map((port) => `http://${HOST}:${port}`);
    const initialCluster = peerUrls.map((url, index) => `etcd${index}=${url}`).join(",");

    const pids = peerUrls.map((peerUrl, index) =>
      cluster.spawnServer("etcd", [
        `--name=etcd${index}`,
        `--data-dir=${join(cluster.directory, `etcd${index}`)}`,
        `--listen-client-urls=http://${HOST}:${ports[index]}`,
        `--advertise-client-urls=http://${HOST}:${ports[index]}`,
        `--listen-peer-urls=${peerUrl}`,
        `--initial-advertise-peer-urls=${peerUrl}`,
        `--initial-cluster=${initialCluster}`,
        "--log-level=error",
      ]),
    );

    const findPort = () => eventually(() => findLeader(ports));
    await load(await findPort());
    return { pids, findPort };
  },

  async run({ operation, level, concurrency, keyCount, port, requestCount }) {
    if ((operation !== "put" && operation !== "get") || level !== "quorum") {
      throw new Error(`Cannot compare etcd for a ${operation} at level ${level}`);
    }

    const command =
      operation === "put" ? putCommand(keyCount) : ["range", READ_KEY, "--consistency=l"];
    return runBenchmark(command, { port, concurrency, requestCount });
  },
};

async function findLeader(ports: readonly number[]): Promise<number> {
  for (const port of ports) {
    const status = await callGateway(port, "maintenance/status", {});
    const { header, leader } = status as { header: { member_id: string }; leader?: string };
    if (header.member_id === leader) {
      return port;
    }
  }
  throw new Error("etcd has no leader");
}

async function load(port: number): Promise<void> {
  await callGateway(port, "kv/put", {
    key: btoa(READ_KEY),
    value: btoa(JSON.stringify(randomValue())),
  });
  await runBenchmark([...putCommand(KEY_COUNT), "--sequential-keys"], {
    port,
    concurrency: LOAD_CONCURRENCY,
    requestCount: KEY_COUNT,
  });
}

async function callGateway(port: number, path: string, request: object): Promise<unknown> {
  const url = `http://${HOST}:${port}/v3/${path}`;
  const response = await fetch(url, { method: "POST", body: JSON.stringify(request) });
  if (!response.ok) {
    throw new Error(`Cannot call ${url}: ${await response.text()}`);
  }
  return response.json();
}

function putCommand(keyCount: number): string[] {
  return ["put", `--key-space-size=${keyCount}`, `--val-size=${VALUE_BYTES}`];
}

async function runBenchmark(
  command: string[],
  { port, concurrency, requestCount }: { port: number; concurrency: number; requestCount: number },
): Promise<Sample> {
  const output = await runTool("benchmark", [
    ...command,
    `--endpoints=${HOST}:${port}`,
    `--conns=${CONNECTION_COUNT}`,
    `--clients=${concurrency}`,
    `--total=${requestCount}`,
    "--precise",
  ]);
  return { requestCount, ...parseBenchmarkOutput(output) };
}

/** @throws if any request failed, which the tool's exit code does not show */
export function parseBenchmarkOutput(output: string): Omit<Sample, "requestCount"> {
  const errors = /Error distribution:.*/s.exec(output)?.[0];
  if (errors !== undefined) {
    throw new Error(errors);
  }

  return {
    opsPerSecond: readNumber(output, /Requests\/sec:\s+(\S+)/),
    p50Ms: 1000 * readNumber(output, / 50% in (\S+) secs/),
    p99Ms: 1000 * readNumber(output, / 99% in (\S+) secs/),
  };
}
