import { randomInt } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import { type Host, localHost, type NamespaceNetwork } from "./network.ts";
import { NodeProcess } from "./node_process.ts";

const READY_TIMEOUT_MS = 120_000;
const POLL_INTERVAL_MS = 250;

export interface ProcessClusterOptions {
  /** An existing directory, which receives one log file per node. */
  logDirectory: string;
  /** Default: loopback, which cannot be partitioned. */
  network?: NamespaceNetwork;
  /** Additional flags for `dnd`. */
  flags?: readonly string[];
  /** Flags for Node.js. */
  execArgv?: readonly string[];
}

/** A cluster of processes with temporary data directories. It is initially empty. */
export class ProcessCluster {
  /** The nodes that have joined, including those that are currently down. */
  readonly nodes: NodeProcess[] = [];
  readonly network: NamespaceNetwork | undefined;
  readonly #options: ProcessClusterOptions;
  readonly #directory = mkdtempSync(join(tmpdir(), "dnd-chaos-"));
  /** Also includes nodes that are still starting. */
  readonly #processes: NodeProcess[] = [];

  constructor(options: ProcessClusterOptions) {
    this.#options = options;
    this.network = options.network;
    process.once("exit", this.#cleanUp);
  }

  /** Starts the initial nodes and waits until all are ready. */
  async start(size: number): Promise<void> {
    await this.addNode();
    await Promise.all(Array.from({ length: size - 1 }, () => this.addNode()));
    await this.waitUntilReady();
  }

  /** Starts a new node with the existing ones as seeds. Does not wait for rebalancing. */
  async addNode(): Promise<NodeProcess> {
    const { logDirectory, flags = [], execArgv = [] } = this.#options;
    const host = (await this.network?.addHost()) ?? loopbackHost();
    const name = `node${this.#processes.length + 1}`;
    const dataDirectory = join(this.#directory, name);
    const logFile = join(logDirectory, `${name}.log`);
    const node = new NodeProcess(name, { host, dataDirectory, logFile, flags, execArgv });

    this.#processes.push(node);
    await node.start(this.nodes);
    this.nodes.push(node);

    return node;
  }

  /** Waits until every node is ready and sees all members alive. Rejects after two minutes. */
  async waitUntilReady(): Promise<void> {
    const signal = AbortSignal.timeout(READY_TIMEOUT_MS);

    for (const node of this.nodes) {
      node.assertRunning();

      try {
        while (!(await this.#isReady(node, signal))) {
          await setTimeout(POLL_INTERVAL_MS, undefined, { signal });
        }
      } catch (cause) {
        const { logDirectory } = this.#options;
        throw new Error(`${node.name} did not become ready: see ${logDirectory}`, { cause });
      }
    }
  }

  /** Kills all nodes and removes their data. This also happens on `process.exit()`. */
  async close(): Promise<void> {
    await Promise.all(this.#processes.map((node) => node.kill()));
    process.off("exit", this.#cleanUp);
    this.#cleanUp();
  }

  async #isReady(node: NodeProcess, signal: AbortSignal): Promise<boolean> {
    const response = await fetch(`${node.url}/cluster`, { signal });
    const view = (await response.json()) as { ready: boolean; members: { state: string }[] };
    if (!response.ok || !view.ready) {
      return false;
    }

    return view.members.filter(({ state }) => state === "alive").length === this.nodes.length;
  }

  readonly #cleanUp = (): void => {
    for (const node of this.#processes) {
      void node.kill();
    }

    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 3 });
  };
}

/** With an address of its own, a node that is down cannot lose its ports to another socket. */
function loopbackHost(): Host {
  if (process.platform !== "linux") {
    return localHost("127.0.0.1");
  }

  return localHost(`127.${randomInt(1, 255)}.${randomInt(1, 255)}.${randomInt(1, 255)}`);
}
