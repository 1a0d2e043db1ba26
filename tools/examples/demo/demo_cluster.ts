import { type ChildProcess, spawn } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { parseHostPort } from "@dnd/gossip";

const NODE_MAIN = join(import.meta.dirname, "node_main.js");
const REMOVE_DIRECTORY = join(import.meta.dirname, "remove_directory.js");
const READY_LINE = /^dnd ready .*gossip=(?<gossip>\S+) http=(?<http>\S+)/;
const ZONES = ["rack-a", "rack-b", "rack-c", "rack-d", "rack-e"];

export interface DemoNode {
  readonly name: string;
  readonly zone: string;
  /** The ports are 0 until the first start, which picks free ones. A restart keeps them. */
  gossipPort: number;
  httpPort: number;
  /** Undefined while the node is down. */
  child?: ChildProcess;
}

/** Five node processes on loopback. Neither they nor their data outlive this process. */
export class DemoCluster extends EventEmitter<{ nodeExit: [DemoNode] }> {
  readonly directory = mkdtempSync(join(tmpdir(), "dnd-demo-"));
  readonly nodes: readonly DemoNode[] = ZONES.map((zone, index) => ({
    name: `shop-${index + 1}`,
    zone,
    gossipPort: 0,
    httpPort: 0,
  }));

  /** It is detached, so that it survives a signal to the whole process group. */
  readonly #remover = spawn(process.execPath, [REMOVE_DIRECTORY, this.directory], {
    detached: true,
    stdio: ["pipe", "ignore", "ignore"],
  });
  readonly #replaceAfter: string;
  #isClosed = false;

  /** @param replaceAfter the value of `--replace-after`, such as `15s` */
  constructor(replaceAfter: string) {
    super();
    this.#replaceAfter = replaceAfter;
  }

  /** Starts the nodes that are down, and returns them once they listen. */
  async startMissingNodes(): Promise<DemoNode[]> {
    const missing = this.nodes.filter(({ child }) => child === undefined);
    const [first, ...others] = missing;

    // In a new cluster, the others need the port of the first node as their seed.
    if (first?.gossipPort === 0) {
      await this.#start(first);
      await Promise.all(others.map((node) => this.#start(node)));
    } else {
      await Promise.all(missing.map((node) => this.#start(node)));
    }
    return missing;
  }

  /** Kills the nodes, and removes their data. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.removeAllListeners();

    const children = this.nodes.flatMap(({ child }) => child ?? []);
    await Promise.all(children.map(kill));
    rmSync(this.directory, { recursive: true, force: true });
    await kill(this.#remover);
  }

  async #start(node: DemoNode): Promise<void> {
    if (this.#isClosed) {
      return;
    }

    const logFile = join(this.directory, `${node.name}.log`);
    const log = openSync(logFile, "a");
    const child = spawn(process.execPath, [NODE_MAIN, ...this.#argumentsOf(node)], {
      // Settings that are meant for the user's own nodes must not apply.
      env: Object.fromEntries(
        Object.entries(process.env).filter(([name]) => !name.startsWith("DND_")),
      ),
      stdio: ["ignore", "pipe", log, "ipc", this.#remover.stdin],
    });
    closeSync(log);

    node.child = child;
    child.on("exit", () => {
      node.child = undefined;
      this.emit("nodeExit", node);
    });

    for await (const line of createInterface({ input: child.stdout as Readable })) {
      const { gossip, http } = READY_LINE.exec(line)?.groups ?? {};
      if (gossip !== undefined && http !== undefined) {
        node.gossipPort = parseHostPort(gossip).port;
        node.httpPort = parseHostPort(http).port;
        return;
      }
    }
    throw new Error(`${node.name} did not start. Its log:\n${readFileSync(logFile, "utf8")}`);
  }

  #argumentsOf(node: DemoNode): string[] {
    const seeds = this.nodes
      .filter((other) => other !== node && other.gossipPort !== 0)
      .map(({ gossipPort }) => `127.0.0.1:${gossipPort}`);

    return [
      ...(seeds.length > 0 ? ["join", ...seeds] : ["start"]),
      "--cluster=demo",
      `--name=${node.name}`,
      `--zone=${node.zone}`,
      `--data-dir=${join(this.directory, node.name)}`,
      `--port=${node.gossipPort}`,
      // Browsers accept the ports that the operating system picks, so one HTTP port is enough.
      `--server-port=${node.httpPort}`,
      "--web-port=off",
      "--profile=local",
      `--replace-after=${this.#replaceAfter}`,
    ];
  }
}

/** Returns the URL of a node's HTTP API and dashboard. */
export function urlOf({ httpPort }: DemoNode): string {
  return `http://127.0.0.1:${httpPort}`;
}

async function kill(child: ChildProcess): Promise<void> {
  if (child.kill("SIGKILL")) {
    await once(child, "exit");
  }
}
