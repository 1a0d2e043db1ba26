// Three etcd members, driven by etcd's own `benchmark` tool. Apart from a larger quota, they have
// the default options, which fsync the Raft log before each commit. Requests go to the leader,
// which saves them a hop.
import { join } from "node:path";
import { type Cluster, eventually, type Host, localHost } from "@dnd/harness";
import {
  type Deployment,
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

interface Endpoint {
  host: Host;
  port: number;
}

interface Member extends Endpoint {
  peerPort: number;
}

export const etcd: Driver = {
  name: "etcd",
  programs: ["etcd", "benchmark"],

  async system(cluster) {
    const deployment = await deployEtcd(cluster);
    await load({ host: localHost(HOST), port: await deployment.findPort() });
    return deployment;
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

/** Starts members without any keys. */
export async function deployEtcd(cluster: Cluster): Promise<Deployment> {
  const ports = await freePorts(2 * NODE_COUNT);
  const members = Array.from({ length: NODE_COUNT }, (_, index) => {
    const [port, peerPort] = ports.slice(2 * index) as [number, number];
    return { host: localHost(HOST), port, peerPort };
  });
  const pids = startMembers(cluster, members).map(({ pid }) => pid);

  return { pids, findPort: async () => (await eventually(() => findLeader(members))).port };
}

export function startMembers(cluster: Cluster, members: readonly Member[], flags: string[] = []) {
  const peerUrls = members.map(({ host, peerPort }) => `http://${host.address}:${peerPort}`);
  const initialCluster = peerUrls.map((url, index) => `etcd${index}=${url}`).join(",");

  return members.map(({ host, port }, index) => {
    const command = host.command("etcd", [
      `--name=etcd${index}`,
      `--data-dir=${join(cluster.directory, `etcd${index}-${port}`)}`,
      `--listen-client-urls=http://${host.address}:${port}`,
      `--advertise-client-urls=http://${host.address}:${port}`,
      `--listen-peer-urls=${peerUrls[index]}`,
      `--initial-advertise-peer-urls=${peerUrls[index]}`,
      `--initial-cluster=${initialCluster}`,
      // Nothing compacts the history, which a long run would take beyond the default quota.
      `--quota-backend-bytes=${8 * 2 ** 30}`,
      "--log-level=error",
      ...flags,
    ]);
    return { host, pid: cluster.spawnServer(...command) };
  });
}

export async function findLeader(members: readonly Member[]): Promise<Member> {
  for (const member of members) {
    const status = await callGateway(member, "maintenance/status", {});
    const { header, leader } = status as { header: { member_id: string }; leader?: string };
    if (header.member_id === leader) {
      return member;
    }
  }
  throw new Error("etcd has no leader");
}

async function load(leader: Endpoint): Promise<void> {
  await callGateway(leader, "kv/put", {
    key: btoa(READ_KEY),
    value: btoa(JSON.stringify(randomValue())),
  });
  await runBenchmark([...putCommand(KEY_COUNT), "--sequential-keys"], {
    port: leader.port,
    concurrency: LOAD_CONCURRENCY,
    requestCount: KEY_COUNT,
  });
}

async function callGateway(
  { host, port }: Endpoint,
  path: string,
  request: object,
): Promise<unknown> {
  const url = `http://${host.address}:${port}/v3/${path}`;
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
