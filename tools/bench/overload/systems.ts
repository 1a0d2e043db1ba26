// The clusters that are overloaded, each with its clients.
import { channel } from "node:diagnostics_channel";
import { get } from "node:http";
import { availableParallelism, devNull } from "node:os";
import { setTimeout } from "node:timers/promises";
import { DEFAULT_TIMEOUT_MS } from "@dnd/api";
import type { Client } from "@dnd/client";
import {
  binOf,
  type Cluster,
  type CreateClient,
  type NodeProcess,
  sample,
  startCluster,
  waitUntilReady,
} from "@dnd/harness";
import { setCpuQuota } from "../cgroup.ts";
import type { Send } from "../service/checked_commands.ts";
import { sendThrough } from "../service/client_commands.ts";
import { startEtcd } from "../service/curve/etcd.ts";
import { type Details, latencyOf, notAppliedShareOf } from "./figures.ts";
import { KEY_COUNT, Load, type Outcome } from "./load.ts";

const LIGHT_RATE = 5;
const HEALTH_INTERVAL_MS = 250;
const WARM_UP_MS = 15_000;

export interface Quota {
  cores: number;
  periodMs: number;
}

export interface System {
  readonly name: "dnd" | "etcd";
  readonly load: Load;
  /** Replaces the clients, and returns one function for each. */
  connect(clientCount: number): Promise<Send[]>;
  /** Watches the cluster while it is offered a load. */
  observe?(offered: Promise<Outcome[]>, durationMs: number): Promise<Details>;
}

export async function startEtcdSystem(cluster: Cluster, quota: Quota): Promise<System> {
  const { pids, send } = await startEtcd(cluster, KEY_COUNT, DEFAULT_TIMEOUT_MS);
  pids.forEach((pid) => setCpuQuota({ name: `etcd${pid}`, pid }, quota.cores, quota.periodMs));
  // etcd ends a request at its deadline, but the wait for a stream in this process counts too.
  const sendInTime: Send = async (...command) => {
    const sentAt = performance.now();
    const reply = await send(...command);
    return performance.now() - sentAt > DEFAULT_TIMEOUT_MS ? Promise.reject(TOO_LATE) : reply;
  };
  return { name: "etcd", load: new Load(), connect: async () => [sendInTime] };
}

const TOO_LATE = new Error("The reply has come after the timeout");

export interface DndSettings extends Quota {
  checkout: string;
  createClient: CreateClient;
  autoBatch: boolean;
}

export class DndSystem implements System {
  readonly name = "dnd";
  readonly load: Load = new Load();
  readonly #nodes: NodeProcess[];
  readonly #settings: DndSettings;
  #clients: Client[] = [];
  #degradedCount = 0;
  #requestCount = 0;

  constructor(cluster: Cluster, settings: DndSettings) {
    const bin = binOf(settings.checkout);
    this.#nodes = [1, 2, 3].map((number) =>
      cluster.define(`node${number}`, { bin, logFile: devNull }),
    );
    this.#settings = settings;
    channel("http.client.request.created").subscribe(() => this.#requestCount++);
  }

  /** Starts, fills and warms up the nodes, and then limits their CPU. */
  async start(): Promise<void> {
    await startCluster(this.#nodes);
    await this.load.fill(sendThrough(this.#createClient()));
    await this.load.saturate(await this.connect(6), 96, WARM_UP_MS);
    this.#setQuotas(this.#settings.cores);
  }

  /** Replaces the processes, so that no code is compiled and no cache is loaded. */
  async restart(): Promise<void> {
    await this.connect(0);
    this.#setQuotas(availableParallelism());
    await Promise.all(this.#nodes.map((node) => node.stop()));
    await Promise.all(this.#nodes.map((node) => node.start()));
    await waitUntilReady(this.#nodes);
    this.#setQuotas(this.#settings.cores);
  }

  async connect(clientCount: number): Promise<Send[]> {
    await Promise.all(this.#clients.splice(0).map((client) => client.close()));
    return Array.from({ length: clientCount }, () => sendThrough(this.#createClient()));
  }

  async observe(offered: Promise<Outcome[]>, durationMs: number): Promise<Details> {
    const before = { requests: this.#requestCount, degraded: this.#degradedCount };
    const lightClient = sendThrough(this.#createClient());
    const light = this.load.offer([lightClient], LIGHT_RATE, durationMs);
    const checks: Promise<number>[] = [];
    for (const endsAt = performance.now() + durationMs; performance.now() < endsAt;) {
      checks.push(timeHealthCheck(sample(this.#nodes)));
      await setTimeout(HEALTH_INTERVAL_MS);
    }

    const requestCount = this.#requestCount - before.requests - checks.length;
    const [outcomes, lightOutcomes] = await Promise.all([offered, light]);
    return {
      notAppliedShare: notAppliedShareOf(outcomes),
      requestsPerCall: requestCount / (outcomes.length + lightOutcomes.length),
      degradedCount: this.#degradedCount - before.degraded,
      lightMs: Math.max(...lightOutcomes.map(latencyOf)),
      healthMs: Math.max(...(await Promise.all(checks))),
    };
  }

  #createClient(): Client {
    const { createClient, autoBatch } = this.#settings;
    const urls = this.#nodes.map(({ url }) => url);
    const client = createClient({ urls, autoBatch, onDegraded: () => this.#degradedCount++ });
    this.#clients.push(client);
    return client;
  }

  #setQuotas(cores: number): void {
    for (const { name, pid } of this.#nodes) {
      setCpuQuota({ name, pid }, cores, this.#settings.periodMs);
    }
  }
}

/** Uses a new connection, as an orchestrator's probe does. */
function timeHealthCheck({ url }: NodeProcess): Promise<number> {
  const startedAt = performance.now();
  return new Promise((resolve) => {
    get(`${url}/health`, { agent: false }, (response) => {
      resolve(response.resume().statusCode === 200 ? performance.now() - startedAt : Infinity);
    }).on("error", () => resolve(Infinity));
  });
}
