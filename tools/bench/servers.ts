// Starts, queries and stops the child processes that run the benchmarked servers.
import { type ChildProcess, fork, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import type { Readable } from "node:stream";
import type { ClusterInfo } from "@dnd/client";
import type { NodeOptions } from "@dnd/server";
import { pollUntil } from "./measure.ts";
import type { ControlRequest, ServerConfig } from "./server_process.ts";

export interface Server {
  child: ChildProcess;
  httpAddress: string;
}

export interface NodeServer extends Server {
  id: string;
  gossipAddress: string;
}

const children: ChildProcess[] = [];

/** Starts a Koa application that uses dnd's router but responds with a constant. */
export function startBaseline(): Promise<Server> {
  return startServer({ type: "baseline" });
}

export function startNode(options: NodeOptions): Promise<NodeServer> {
  return startServer({ type: "node", options });
}

/** Runs a program until `stopAllServers`. Its output is discarded unless the caller reads it. */
export function spawnServer(command: string, args: string[]): { pid: number; stdout: Readable } {
  const child = spawn(command, args, { stdio: ["ignore", "pipe", "inherit"] });
  if (child.pid === undefined) {
    throw new Error(`Cannot start ${command}`);
  }

  supervise(child);
  return { pid: child.pid, stdout: child.stdout.resume() };
}

async function startServer<T extends Server>(config: ServerConfig): Promise<T> {
  const child = fork(new URL("./server_process.js", import.meta.url), [JSON.stringify(config)]);
  supervise(child);

  const [addresses] = (await once(child, "message")) as [Omit<T, "child">];
  return { ...addresses, child } as T;
}

function supervise(child: ChildProcess): void {
  children.push(child);
  child.once("exit", (code, signal) => {
    // Nothing else would end the benchmark's wait for this server.
    if (!child.killed) {
      throw new Error(`A server exited unexpectedly, with ${signal ?? `code ${code}`}`);
    }
  });
}

/** Starts three nodes with data directories under `directory`, and waits until all are ready. */
export async function startThreeNodes(
  directory: string,
  options: NodeOptions = {},
): Promise<[NodeServer, NodeServer, NodeServer]> {
  const first = await startNode({ ...options, dataDir: join(directory, "first") });
  const seeds = [first.gossipAddress];
  const second = await startNode({ ...options, dataDir: join(directory, "second"), seeds });
  const third = await startNode({ ...options, dataDir: join(directory, "third"), seeds });

  await waitUntilReady([first, second, third]);
  return [first, second, third];
}

/** Waits until each node is ready and knows all the others. */
export async function waitUntilReady(nodes: readonly { httpAddress: string }[]): Promise<void> {
  for (const node of nodes) {
    await pollUntil(async () => {
      const { ready, members } = await fetchClusterInfo(node);
      return ready && members.length === nodes.length;
    });
  }
}

/** Stops a node, gracefully unless the signal is SIGKILL. */
export async function stopNode(
  { child }: NodeServer,
  signal: "SIGTERM" | "SIGKILL" = "SIGTERM",
): Promise<void> {
  child.kill(signal);
  await once(child, "exit");
}

/** Kills every server synchronously, and resolves when all have exited. */
export async function stopAllServers(): Promise<void> {
  const killed = children.splice(0).filter((child) => child.kill("SIGKILL"));
  await Promise.all(killed.map((child) => once(child, "exit")));
}

export async function fetchClusterInfo({
  httpAddress,
}: {
  httpAddress: string;
}): Promise<ClusterInfo> {
  const response = await fetch(`http://${httpAddress}/cluster`);
  return (await response.json()) as ClusterInfo;
}

/** Sends a request to a server's process and returns its reply. */
export async function sendControl({ child }: Server, request: ControlRequest): Promise<number> {
  child.send(request);
  const [reply] = (await once(child, "message")) as [number];
  return reply;
}

/** Returns the CPU time, in microseconds, that the servers use together during a workload. */
export async function measureCpu(
  servers: readonly Server[],
  workload: () => Promise<unknown>,
): Promise<number> {
  const before = await totalCpuUsage(servers);
  await workload();
  return (await totalCpuUsage(servers)) - before;
}

async function totalCpuUsage(servers: readonly Server[]): Promise<number> {
  let microseconds = 0;
  for (const server of servers) {
    microseconds += await sendControl(server, { type: "cpu-usage" });
  }
  return microseconds;
}
