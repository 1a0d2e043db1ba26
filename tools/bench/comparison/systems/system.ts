// What the comparison needs from each store.
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import type { Cluster } from "@dnd/harness";

/** The number of requests in flight. */
export const CONCURRENCY = 64;
export const NODE_COUNT = 3;
export const REQUEST_TIMEOUT_MS = 15_000;

/** `quorum` is linearizable. With `one`, a single node acknowledges a write or answers a read. */
export type Level = "quorum" | "one";

export type KeyValuePair = readonly [key: string, value: string];

/** Sends one request at a time. Each method rejects unless the store reports success. */
export interface Connection {
  /** Resolves to the size of the value in bytes, and rejects if the key is absent. */
  get(key: string, level: Level): Promise<number>;
  put(key: string, value: string, level: Level): Promise<unknown>;
  increment?(key: string, level: Level): Promise<unknown>;
  close(): Promise<void> | void;
}

/** One way to talk to a running cluster. */
export interface Driver {
  /** The label in the results. */
  name: string;
  /** The consistency levels that the store offers for each kind of operation. */
  levels: Record<"get" | "put" | "increment", readonly Level[]>;
  /** Opens the connection of the worker with this index. */
  connect(worker: number): Promise<Connection> | Connection;
}

export interface Deployment {
  pids: number[];
  drivers: Driver[];
  /** Writes up to 100 records in one request. */
  load(records: KeyValuePair[]): Promise<void>;
}

export interface System {
  name: string;
  /** Whether the server needs the full warm-up, because it has a JIT compiler. */
  hasJit: boolean;
  /** Returns undefined if the program is not installed. */
  version(): string | undefined;
  /** Starts NODE_COUNT processes, which belong to the cluster. */
  start(cluster: Cluster): Promise<Deployment>;
}

/** Returns the version that a program prints, or undefined if it is not installed. */
export function installedVersion(command: string): string | undefined {
  const { error, stdout } = spawnSync(command, ["--version"], { encoding: "utf8" });
  return error === undefined ? (/\d+\.\d+\.\d+/.exec(stdout)?.[0] ?? "unknown") : undefined;
}

/** Returns distinct free ports, for servers that must know each other's addresses in advance. */
export async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, "127.0.0.1"));
  await Promise.all(servers.map((server) => once(server, "listening")));

  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return ports;
}

/** Spreads the workers evenly over the nodes. */
export function roundRobin<T>(nodes: readonly T[], worker: number): T {
  return nodes[worker % nodes.length] as T;
}
