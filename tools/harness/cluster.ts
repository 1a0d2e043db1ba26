import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import type { AdminApi } from "@dnd/api";
import type { NamespaceNetwork } from "./network.ts";
import { NodeProcess, type NodeProcessOptions } from "./node_process.ts";
import { eventually, GENEROUS_TIMEOUT } from "./wait.ts";

/** The options that all nodes share, and where they run and log. */
export interface ClusterOptions extends Omit<NodeProcessOptions, "dataDir" | "logFile"> {
  /** An existing directory, which receives one log file per node. Default: standard error. */
  logDirectory?: string;
  /** Gives each added node a host of its own. Default: loopback, which cannot be partitioned. */
  network?: NamespaceNetwork;
}

/** Owns node processes and their data, and removes both when it is closed or this process exits. */
export class Cluster {
  /** A temporary directory, which holds the data directories. */
  readonly directory: string = mkdtempSync(join(tmpdir(), "dnd-"));
  /** The nodes that have joined through {@linkcode addNode}, including those that are down. */
  readonly nodes: NodeProcess[] = [];
  readonly network: NamespaceNetwork | undefined;

  readonly #options: ClusterOptions;
  readonly #defined: NodeProcess[] = [];
  readonly #servers: ChildProcess[] = [];

  constructor(options: ClusterOptions = {}) {
    this.#options = options;
    this.network = options.network;
    process.once("exit", this.#cleanUp);
  }

  /** Returns a node that the caller starts. Its flags are added to those of the cluster. */
  define(name: string, options: NodeProcessOptions = {}): NodeProcess {
    const { logDirectory, flags = [] } = this.#options;
    const node = new NodeProcess(name, {
      ...this.#options,
      dataDir: join(this.directory, name),
      logFile: logDirectory === undefined ? undefined : join(logDirectory, `${name}.log`),
      ...options,
      flags: [...flags, ...(options.flags ?? [])],
    });

    this.#defined.push(node);
    return node;
  }

  /** Starts a new node with the existing ones as seeds. Does not wait for rebalancing. */
  async addNode(overrides: Pick<NodeProcessOptions, "bin"> = {}): Promise<NodeProcess> {
    const host = await this.network?.addHost();
    const options = host === undefined ? {} : { host, flags: ["--insecure"] };
    const node = this.define(`node${this.#defined.length + 1}`, { ...options, ...overrides });

    await node.start(this.nodes);
    this.nodes.push(node);
    return node;
  }

  /** Decommissions one of the {@linkcode nodes}, and waits until its process has exited. */
  async removeNode(node: NodeProcess): Promise<void> {
    await node.client.leave();
    await node.exited();
    this.nodes.splice(this.nodes.indexOf(node), 1);
  }

  /** Adds the initial nodes, and waits until the cluster has settled. */
  async start(size: number): Promise<void> {
    await this.addNode();
    await Promise.all(Array.from({ length: size - 1 }, () => this.addNode()));
    await waitUntilSettled(this.nodes);
  }

  /** Runs another store's server, for comparison, until the cluster is closed. Returns its PID. */
  spawnServer(program: string, args: readonly string[]): number {
    const child = spawn(program, args, { stdio: ["ignore", "ignore", "inherit"] });
    if (child.pid === undefined) {
      throw new Error(`Cannot start ${program}`);
    }

    this.#servers.push(child);
    return child.pid;
  }

  async close(): Promise<void> {
    await Promise.all(this.#defined.map((node) => node.kill()));
    process.off("exit", this.#cleanUp);
    this.#cleanUp();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** A paused node would not notice that this process has exited. */
  readonly #cleanUp = (): void => {
    for (const node of this.#defined) {
      void node.kill();
    }
    for (const server of this.#servers) {
      server.kill("SIGKILL");
    }

    // A node that is being killed can still create a file.
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 5 });
  };
}

/** Starts the nodes, with the first one as the seed, and waits until the cluster has settled. */
export async function startCluster(nodes: readonly NodeProcess[]): Promise<void> {
  const [seed, ...others] = nodes;
  if (seed === undefined) {
    throw new RangeError("Cannot start a cluster without nodes");
  }

  await seed.start();
  await Promise.all(others.map((node) => node.start([seed])));
  await waitUntilSettled(nodes);
}

/** A node in a child process, or one that is embedded in this process. */
type AnyNode = NodeProcess | AdminApi;

/** Waits until every node is ready, and sees as many members as there are nodes, all alive. */
export async function waitUntilReady(nodes: readonly AnyNode[]): Promise<void> {
  const apis = nodes.map(adminApiOf);

  await eventually(async () => {
    for (const api of apis) {
      await assertReady(api, nodes.length);
    }
  });
}

/** Like {@linkcode waitUntilReady}, but also waits until rebalancing has finished. */
export async function waitUntilSettled(nodes: readonly AnyNode[]): Promise<void> {
  const apis = nodes.map(adminApiOf);

  await eventually(async () => {
    for (const api of apis) {
      await assertReady(api, nodes.length);

      const { health, pendingPartitions } = await api.ring(GENEROUS_TIMEOUT);
      assert.deepEqual({ health, pendingPartitions }, { health: "healthy", pendingPartitions: 0 });
    }
  });
}

async function assertReady(api: AdminApi, memberCount: number): Promise<void> {
  const { name, ready, members } = await api.cluster(GENEROUS_TIMEOUT);
  const states = members.map(({ state }) => state);

  const areAllAlive = states.length === memberCount && states.every((state) => state === "alive");
  assert(areAllAlive, `${name} should see ${memberCount} live members, but sees: ${states.join()}`);
  assert(ready, `${name} is not ready`);
}

function adminApiOf(node: AnyNode): AdminApi {
  if (node instanceof NodeProcess) {
    node.assertRunning();
    return node.client;
  }
  return node;
}
