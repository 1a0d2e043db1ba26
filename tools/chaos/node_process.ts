import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { createWriteStream } from "node:fs";
import process from "node:process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { Host } from "./network.ts";

const PROGRAM = fileURLToPath(new URL("../bin/dnd.js", import.meta.resolve("@dnd/server")));
const READY_LINE = /^dnd ready .*gossip=\S+:(\d+) http=\S+:(\d+)/;
const START_TIMEOUT_MS = 120_000;

export interface NodeProcessOptions {
  host: Host;
  dataDirectory: string;
  logFile: string;
  /** Flags for `dnd`. */
  flags: readonly string[];
  /** Flags for Node.js. */
  execArgv: readonly string[];
}

/** A dnd node in its own process. It keeps its ports and its data across restarts. */
export class NodeProcess {
  readonly name: string;
  readonly host: Host;
  readonly #options: NodeProcessOptions;
  #child: ChildProcess | undefined;
  #gossipPort = 0;
  #httpPort = 0;

  constructor(name: string, options: NodeProcessOptions) {
    this.name = name;
    this.host = options.host;
    this.#options = options;
  }

  /** The base URL of the HTTP API, known after the first start. */
  get url(): string {
    return `http://${this.host.address}:${this.#httpPort}`;
  }

  /** The port for gossip over UDP and for peer RPCs over TCP, known after the first start. */
  get peerPort(): number {
    return this.#gossipPort;
  }

  /** Starts the process and waits until it listens. It may not have caught up yet. */
  async start(seeds: readonly NodeProcess[] = []): Promise<void> {
    const { dataDirectory, logFile, flags, execArgv } = this.#options;
    const seedAddresses = seeds.map((seed) => `${seed.host.address}:${seed.#gossipPort}`);
    const command = this.host.command(process.execPath, [
      ...execArgv,
      PROGRAM,
      ...(seeds.length > 0 ? ["join", ...seedAddresses] : ["start"]),
      `--name=${this.name}`,
      `--data-dir=${dataDirectory}`,
      `--address=${this.host.address}`,
      `--port=${this.#gossipPort}`,
      `--server-port=${this.#httpPort}`,
      "--web-port=off",
      "--insecure",
      ...flags,
    ]);

    const child = spawn(...command);
    this.#child = child;
    child.stderr.pipe(createWriteStream(logFile, { flags: "a" }));

    const signal = AbortSignal.timeout(START_TIMEOUT_MS);
    for await (const line of createInterface({ input: child.stdout, signal })) {
      const ready = READY_LINE.exec(line);
      if (ready !== null) {
        this.#gossipPort = Number(ready[1]);
        this.#httpPort = Number(ready[2]);
        return;
      }
    }

    throw new Error(`${this.name} did not start: see ${logFile}`);
  }

  /** @throws {Error} if the process has exited, which no fault should hide by restarting it */
  assertRunning(): void {
    if (!isRunning(this.#child)) {
      throw new Error(`${this.name} exited unexpectedly: see ${this.#options.logFile}`);
    }
  }

  /** Freezes the process, as a long garbage collection or a suspended virtual machine would. */
  pause(): void {
    this.#child?.kill("SIGSTOP");
  }

  resume(): void {
    this.#child?.kill("SIGCONT");
  }

  /** Shuts the node down gracefully with SIGTERM, and waits for the process to exit. */
  async stop(): Promise<void> {
    if (isRunning(this.#child)) {
      this.#child.kill("SIGTERM");
      await once(this.#child, "exit");
    }
  }

  /** Sends SIGKILL synchronously, then waits for the process to exit. */
  async kill(): Promise<void> {
    if (isRunning(this.#child)) {
      this.#child.kill("SIGKILL");
      await once(this.#child, "exit");
    }
  }
}

function isRunning(child: ChildProcess | undefined): child is ChildProcess {
  return child?.exitCode === null && child.signalCode === null;
}
