import { type ChildProcess, spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import process from "node:process";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { fileURLToPath } from "node:url";
import { type Client, createClient } from "@dnd/client";
import { parseHostPort } from "@dnd/gossip";
import { DEADLINE_MS } from "./wait.ts";

/** The path of the `dnd` command. */
export const DND_BIN: string = fileURLToPath(
  new URL("../bin/dnd.js", import.meta.resolve("@dnd/server")),
);

const READY_LINE = /^dnd ready node=(?<id>\S+) gossip=(?<gossip>\S+) http=(?<http>\S+)/;

export interface NodeProcessOptions {
  dataDir: string;
  /** Default: `error`. Use `silent` if the test provokes errors. */
  logLevel?: "error" | "silent";
  /** Additional command-line flags. */
  flags?: readonly string[];
}

/** What the node reported when it last started. */
interface Endpoints {
  id: string;
  gossipAddress: string;
  url: string;
  client: Client;
}

/** A node in a child process. It keeps its name, data and gossip address across restarts. */
export class NodeProcess {
  readonly name: string;
  readonly dataDir: string;
  /** How far the node's clock is ahead of real time. Takes effect at the next start. */
  clockOffsetMs = 0;

  readonly #logLevel: string;
  readonly #flags: readonly string[];
  readonly #host = randomLoopbackHost();
  #gossipPort = 0;
  #child: ChildProcess | undefined;
  #endpoints: Endpoints | undefined;

  constructor(name: string, { dataDir, logLevel = "error", flags = [] }: NodeProcessOptions) {
    this.name = name;
    this.dataDir = dataDir;
    this.#logLevel = logLevel;
    this.#flags = flags;
  }

  get id(): string {
    return this.#requireEndpoints().id;
  }

  /** The base URL of the HTTP API. It changes at every start. */
  get url(): string {
    return this.#requireEndpoints().url;
  }

  /** A client that sends all its requests to this node. */
  get client(): Client {
    return this.#requireEndpoints().client;
  }

  /** Starts the process and waits until it listens. The node may not have caught up yet. */
  async start(seeds: readonly NodeProcess[] = []): Promise<void> {
    const child = spawn(process.execPath, this.#commandLine(seeds), {
      stdio: ["ignore", "pipe", "inherit", "ipc"],
    });
    this.#child = child;

    this.#endpoints = await this.#readEndpoints(child.stdout as Readable);
    this.#gossipPort = parseHostPort(this.#endpoints.gossipAddress).port;
  }

  /** Sets how far the clock of the running process is ahead of real time. */
  async stepClock(offsetMs: number): Promise<void> {
    this.clockOffsetMs = offsetMs;
    if (this.#child !== undefined) {
      this.#child.send(offsetMs);
      await once(this.#child, "message");
    }
  }

  /** Freezes the process, as a long garbage collection or a suspended virtual machine would. */
  pause(): void {
    this.#child?.kill("SIGSTOP");
  }

  resume(): void {
    this.#child?.kill("SIGCONT");
  }

  /** Shuts the node down gracefully, and returns its exit code. */
  async stop(): Promise<number | undefined> {
    await this.#terminate("SIGTERM");
    return this.#child?.exitCode ?? undefined;
  }

  /** Crashes the node. Does nothing if it is not running. */
  async kill(): Promise<void> {
    await this.#terminate("SIGKILL");
  }

  async #terminate(signal: NodeJS.Signals): Promise<void> {
    const child = this.#child;
    const isRunning = child?.exitCode === null && child.signalCode === null;
    if (isRunning) {
      child.kill(signal);
      await once(child, "exit");
    }
  }

  #commandLine(seeds: readonly NodeProcess[]): string[] {
    const seedAddresses = seeds.map((seed) => seed.#requireEndpoints().gossipAddress);
    const shiftClock = `
      import { isMainThread } from "node:worker_threads";
      let offsetMs = ${this.clockOffsetMs};
      const { now } = Date;
      Date.now = () => now() + offsetMs;
      if (isMainThread) {
        process.on("message", (message) => process.send((offsetMs = message)));
        process.channel.unref();
      }`;

    return [
      // In a process that lives for seconds, the optimizing compiler costs more than it saves.
      "--no-opt",
      `--import=data:text/javascript,${encodeURIComponent(shiftClock)}`,
      DND_BIN,
      ...(seeds.length > 0 ? ["join", ...seedAddresses] : ["start"]),
      `--name=${this.name}`,
      `--data-dir=${this.dataDir}`,
      `--address=${this.#host}`,
      `--port=${this.#gossipPort}`,
      "--server-port=0",
      "--web-port=off",
      "--profile=local",
      `--log-level=${this.#logLevel}`,
      ...this.#flags,
    ];
  }

  async #readEndpoints(stdout: Readable): Promise<Endpoints> {
    const signal = AbortSignal.timeout(DEADLINE_MS);

    for await (const line of createInterface({ input: stdout, signal })) {
      const { id, gossip, http } = READY_LINE.exec(line)?.groups ?? {};
      if (id !== undefined && gossip !== undefined) {
        const url = `http://${http}`;
        const client = createClient({ urls: [url], timeoutMs: DEADLINE_MS });
        return { id, gossipAddress: gossip, url, client };
      }
    }

    throw new Error(`Node ${this.name} exited or timed out before it printed its ready line`);
  }

  #requireEndpoints(): Endpoints {
    if (this.#endpoints === undefined) {
      throw new Error(`Node ${this.name} has not been started`);
    }
    return this.#endpoints;
  }
}

/** With an address of its own, a node that is down cannot lose its port to another test. */
export function randomLoopbackHost(): string {
  return `127.${randomInt(1, 255)}.${randomInt(1, 255)}.${randomInt(1, 255)}`;
}
