import { type ChildProcess, spawn } from "node:child_process";
import { on, once } from "node:events";
import { createWriteStream, openSync } from "node:fs";
import process from "node:process";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { type Client, createClient } from "@dnd/client";
import { parseHostPort } from "@dnd/gossip";
import type { AgentMessage } from "./agent.ts";
import { DND_BIN, readReadyLine } from "./dnd_command.ts";
import { type Host, localHost, randomLoopbackAddress } from "./host.ts";
import { DEADLINE_MS } from "./wait.ts";

const AGENT_URL = new URL("agent.ts", import.meta.url);

export interface NodeProcessOptions {
  /** Default: the node is ephemeral. */
  dataDir?: string;
  /** Default: a loopback address of its own. */
  host?: Host;
  /** The path of `dnd.js`. Default: the one in this checkout. */
  bin?: string;
  /** Flags for `dnd`. A later flag overrides an earlier one. */
  flags?: readonly string[];
  /** Whether the node serves the Redis protocol. Default: false. */
  redis?: boolean;
  /** Whether the node serves Redis Cluster clients. Default: false. */
  redisCluster?: boolean;
  /** Flags for Node.js. */
  execArgv?: readonly string[];
  /** The API token of {@linkcode NodeProcess.client}. */
  token?: string;
  /** The file to which the node's log is appended. Default: the standard error of this process. */
  logFile?: string;
  /** Called if the process ends other than through `stop()` or `kill()`. */
  onExit?: (node: NodeProcess) => void;
}

/**
 * A node in a child process, which does not outlive this one. It picks free ports at its first
 * start, and keeps them and its data across restarts.
 */
export class NodeProcess {
  readonly name: string;
  readonly host: Host;
  /** The lines that the node has logged. */
  readonly log: string[] = [];

  /** The id and the ports are known after the first start. */
  id = "";
  peerPort = 0;
  httpPort = 0;
  redisPort = 0;
  redisClusterPort = 0;

  /** The path of `dnd.js`. Takes effect at the next start. */
  bin: string;
  /** How far the node's clock is ahead of real time. Takes effect at the next start. */
  clockOffsetMs = 0;
  /** The longest stall of the event loop since the last start. */
  longestStallMs = 0;

  readonly #options: NodeProcessOptions;
  #child: ChildProcess | undefined;
  #isExitExpected = false;
  #client: Client | undefined;

  constructor(name: string, options: NodeProcessOptions = {}) {
    this.name = name;
    this.host = options.host ?? localHost(randomLoopbackAddress());
    this.bin = options.bin ?? DND_BIN;
    this.#options = options;
  }

  get dataDir(): string {
    return this.#options.dataDir ?? this.#fail("is ephemeral");
  }

  get gossipAddress(): string {
    return `${this.host.address}:${this.peerPort}`;
  }

  /** The base URL of the HTTP API and the dashboard. */
  get url(): string {
    return `http://${this.host.address}:${this.httpPort}`;
  }

  /** The URL for Redis clients, if the node was defined with `redis`. */
  get redisUrl(): string {
    return `redis://${this.host.address}:${this.redisPort}`;
  }

  /** A client that sends all its requests to this node. */
  get client(): Client {
    return this.#client ?? this.#fail("has not been started");
  }

  get pid(): number {
    return this.#child?.pid ?? this.#fail("has not been started");
  }

  get isRunning(): boolean {
    return this.#child?.exitCode === null && this.#child.signalCode === null;
  }

  /** Starts the process and waits until it listens. The node may not be ready yet. */
  async start(seeds: readonly { gossipAddress: string }[] = []): Promise<void> {
    const { token, onExit } = this.#options;
    // Settings that are meant for the user's own nodes must not apply.
    const env = Object.entries(process.env).filter(([name]) => !name.startsWith("DND_"));

    const child = spawn(...this.host.command(process.execPath, this.#commandLine(seeds)), {
      env: { ...Object.fromEntries(env), HARNESS_CLOCK_OFFSET_MS: String(this.clockOffsetMs) },
      stdio: ["ignore", "pipe", "pipe", "ipc"],
    });
    this.#child = child;
    this.#isExitExpected = false;

    this.#recordLog(child.stderr as Readable);
    child.on("message", (message: AgentMessage) => {
      if (message.type === "stall") {
        this.longestStallMs = message.longestMs;
      }
    });

    const ready = await readReadyLine(child.stdout as Readable);
    if (ready === undefined) {
      await this.kill();
      this.#fail("did not start");
    }
    child.once("exit", () => {
      if (!this.#isExitExpected) {
        onExit?.(this);
      }
    });

    this.id = ready.id;
    this.peerPort = parseHostPort(ready.gossip).port;
    this.httpPort = parseHostPort(ready.http).port;
    if (ready.redis !== undefined) {
      this.redisPort = parseHostPort(ready.redis).port;
    }
    if (ready.redisCluster !== undefined) {
      this.redisClusterPort = parseHostPort(ready.redisCluster).port;
    }
    this.#client = createClient({
      urls: [this.url],
      token,
      timeoutMs: DEADLINE_MS,
      onDegraded: () => {},
    });
  }

  /** Shuts the node down gracefully, and returns its exit code. */
  stop(): Promise<number | undefined> {
    return this.#terminate("SIGTERM");
  }

  /** Crashes the node. The signal is sent synchronously. Does nothing if it is not running. */
  async kill(): Promise<void> {
    await this.#terminate("SIGKILL");
  }

  /** Waits until the process has ended, and returns its exit code unless a signal ended it. */
  async exited(): Promise<number | undefined> {
    if (this.#child !== undefined && this.isRunning) {
      await once(this.#child, "exit");
    }
    return this.#child?.exitCode ?? undefined;
  }

  /** Freezes the process, as a long garbage collection or a suspended virtual machine would. */
  pause(): void {
    this.#child?.kill("SIGSTOP");
  }

  resume(): void {
    this.#child?.kill("SIGCONT");
  }

  /** Sets how far the clock of the running process is ahead of real time. */
  async stepClock(offsetMs: number): Promise<void> {
    this.clockOffsetMs = offsetMs;
    const child = this.#child ?? this.#fail("has not been started");
    child.send(offsetMs);

    for await (const [message] of on(child, "message")) {
      if ((message as AgentMessage).type === "clock-set") {
        return;
      }
    }
  }

  /** The signal that has ended the process, if any. */
  get exitSignal(): NodeJS.Signals | undefined {
    return this.#child?.signalCode ?? undefined;
  }

  /** @throws {Error} if the process has exited, which a fault must not hide by restarting it */
  assertRunning(): void {
    if (!this.isRunning) {
      this.#fail("has exited unexpectedly");
    }
  }

  #commandLine(seeds: readonly { gossipAddress: string }[]): string[] {
    const {
      dataDir,
      redis = false,
      redisCluster = false,
      flags = [],
      execArgv = [],
    } = this.#options;

    return [
      ...execArgv,
      `--import=${AGENT_URL.href}`,
      this.bin,
      ...(seeds.length > 0 ? ["join", ...seeds.map((seed) => seed.gossipAddress)] : ["start"]),
      `--name=${this.name}`,
      dataDir === undefined ? "--ephemeral" : `--data-dir=${dataDir}`,
      `--address=${this.host.address}`,
      `--port=${this.peerPort}`,
      // Browsers accept the ports that the operating system picks, so one HTTP port is enough.
      `--server-port=${this.httpPort}`,
      "--web-port=off",
      ...(redis ? [`--redis-port=${this.redisPort}`] : []),
      ...(redisCluster ? [`--redis-cluster-port=${this.redisClusterPort}`] : []),
      ...flags,
    ];
  }

  #recordLog(stderr: Readable): void {
    const { logFile } = this.#options;
    createInterface(stderr).on("line", (line) => this.log.push(line));

    if (logFile === undefined) {
      stderr.on("data", (chunk: Buffer) => process.stderr.write(chunk));
    } else {
      stderr.pipe(createWriteStream(logFile, { fd: openSync(logFile, "a") }));
    }
  }

  #terminate(signal: NodeJS.Signals): Promise<number | undefined> {
    this.#isExitExpected = true;
    this.#child?.kill(signal);
    return this.exited();
  }

  #fail(problem: string): never {
    throw new Error([`Node ${this.name} ${problem}`, ...this.log.slice(-10)].join("\n"));
  }
}
