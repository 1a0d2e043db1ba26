// What the comparison needs from a server, and from a program that generates load for it.
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { createHistogram } from "node:perf_hooks";
import process from "node:process";
import { promisify } from "node:util";
import type { Cluster } from "@dnd/harness";

export const HOST = "127.0.0.1";
export const NODE_COUNT = 3;
export const KEY_COUNT = 10_000;
export const VALUE_BYTES = 100;

export interface Workload {
  /** In a `mixed` load, each request is a put or a get with equal probability. */
  operation: "put" | "get" | "increment" | "mixed";
  level: "quorum" | "one";
  /** The number of requests in flight. */
  concurrency: number;
  /** Each request picks one of this many keys at random. */
  keyCount: number;
  /** Lets the preferred peer run for only 10 ms in every 100. Default: false. */
  hasSlowReplica?: boolean;
}

export interface Run extends Workload {
  /** The port of the node that receives every request. */
  port: number;
  seconds: number;
  /** For a tool that cannot stop after a time: the requests that should take `seconds`. */
  requestCount: number;
}

/** What a load generator reports about a run in which every request succeeded. */
export interface Sample {
  requestCount: number;
  opsPerSecond: number;
  p50Ms: number;
  p99Ms: number;
}

export interface Deployment {
  pids: number[];
  /** The peer that quorum reads use while all nodes are healthy. */
  preferredPeerPid?: number | undefined;
  /** How long the servers need to be under load before they reach their speed. Default: 0. */
  warmUpSeconds?: number;
  /** Finds the node that should receive the requests. */
  findPort(): Promise<number> | number;
}

/** Starts processes that belong to the cluster, and stores {@linkcode KEY_COUNT} values. */
export type System = (cluster: Cluster) => Promise<Deployment>;

/** A system together with one way to generate load for it. */
export interface Driver {
  /** The label in the results. */
  name: string;
  /** The programs that must be on the PATH. */
  programs: string[];
  system: System;
  /** Rejects if any request fails. */
  run(run: Run): Promise<Sample>;
}

/** Returns a JSON document of {@linkcode VALUE_BYTES} bytes, with random content. */
export function randomValue(): { data: string } {
  const length = VALUE_BYTES - JSON.stringify({ data: "" }).length;
  return { data: randomBytes(length).toString("base64url").slice(0, length) };
}

/** Generates load from this process, with workers that each await one call at a time. */
export async function runWorkers(
  { concurrency, seconds }: Pick<Run, "concurrency" | "seconds">,
  call: () => Promise<unknown>,
): Promise<Sample> {
  const latenciesNs = createHistogram();
  const startedAt = performance.now();

  async function runWorker(): Promise<void> {
    while (performance.now() - startedAt < 1000 * seconds) {
      const calledAt = process.hrtime.bigint();
      await call();
      latenciesNs.record(process.hrtime.bigint() - calledAt);
    }
  }

  await Promise.all(Array.from({ length: concurrency }, runWorker));
  return {
    requestCount: latenciesNs.count,
    opsPerSecond: (1000 * latenciesNs.count) / (performance.now() - startedAt),
    p50Ms: latenciesNs.percentile(50) / 1e6,
    p99Ms: latenciesNs.percentile(99) / 1e6,
  };
}

/** Returns the standard output of a program. Rejects unless it exits with code 0. */
export async function runTool(program: string, args: (string | number)[]): Promise<string> {
  const { stdout } = await promisify(execFile)(program, args.map(String), { maxBuffer: Infinity });
  return stdout;
}

/** Returns the number that the pattern's first group captures in a tool's output. */
export function readNumber(output: string, pattern: RegExp): number {
  const value = Number(pattern.exec(output)?.[1]);
  if (!Number.isFinite(value)) {
    throw new Error(`Cannot find ${pattern} in this output:\n${output}`);
  }
  return value;
}

/** Returns distinct free ports, for servers that must know each other's addresses in advance. */
export async function freePorts(count: number): Promise<[number, ...number[]]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, HOST));
  await Promise.all(servers.map((server) => once(server, "listening")));

  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return ports as [number, ...number[]];
}
