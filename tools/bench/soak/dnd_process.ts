import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import process from "node:process";
import { createInterface } from "node:readline";
import { DND_BIN } from "@dnd/harness";

export const READ_TOKEN = "soak-read-token";
export const WRITE_TOKEN = "soak-write-token";

const READY_LINE = /^dnd ready node=\S+ gossip=\S+:(?<peer>\d+) http=\S+:(?<http>\d+)/;
const SUSPICION_LOG = / is (suspect|dead|stalled)/;
const REQUEST_TIMEOUT_MS = 20_000;

const running = new Set<ChildProcess>();
process.on("exit", () => running.forEach((child) => child.kill("SIGKILL")));

/**
 * A `dnd` command on the loopback interface. Unlike the nodes of the end-to-end tests, it runs with
 * the optimizing compiler and the default failure detector, as it would in production.
 */
export class DndProcess {
  pid = 0;
  httpPort = 0;
  peerPort = 0;
  /** How often the node has logged that a peer is suspect, dead or stalled. */
  suspicions = 0;

  readonly #args: readonly string[];
  readonly #onCrash: () => void;
  #child: ChildProcess | undefined;

  constructor(args: readonly string[], { onCrash }: { onCrash: () => void }) {
    this.#args = args;
    this.#onCrash = onCrash;
  }

  get url(): string {
    return `http://127.0.0.1:${this.httpPort}`;
  }

  /** Starts the process and waits until it listens. A restarted node keeps its ports. */
  async start(): Promise<void> {
    const ports = [`--port=${this.peerPort}`, `--server-port=${this.httpPort}`, "--web-port=off"];
    const child = spawn(process.execPath, [DND_BIN, ...this.#args, ...ports]);
    this.#child = child;
    this.pid = child.pid ?? 0;
    running.add(child);

    await new Promise<void>((resolve, reject) => {
      let lastLine = "";
      const onLine = (line: string): void => {
        lastLine = line;
        const ready = READY_LINE.exec(line)?.groups;
        if (ready !== undefined) {
          this.peerPort = Number(ready.peer);
          this.httpPort = Number(ready.http);
          resolve();
        } else if (SUSPICION_LOG.test(line)) {
          this.suspicions++;
        }
      };
      createInterface({ input: child.stdout }).on("line", onLine);
      createInterface({ input: child.stderr }).on("line", onLine);

      child.once("exit", () => {
        reject(new Error(`A node exited before it was ready: ${lastLine}`));
        if (running.delete(child)) {
          this.#onCrash();
        }
      });
    });
  }

  freeze(): void {
    this.#child?.kill("SIGSTOP");
  }

  async kill(): Promise<void> {
    const child = this.#child;
    if (child !== undefined && running.delete(child)) {
      child.kill("SIGKILL");
      await once(child, "exit");
    }
  }

  /** Sends one request with the write token, and does not retry it. */
  fetch(path: string, init: RequestInit = {}): Promise<Response> {
    return fetch(this.url + path, {
      headers: { authorization: `Bearer ${WRITE_TOKEN}`, "content-type": "application/json" },
      signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS),
      ...init,
    });
  }

  /** Like `fetch`, but discards the body. Returns the status, or "failed" if there is none. */
  async statusOf(path: string, init: RequestInit = {}): Promise<Status> {
    try {
      const response = await this.fetch(path, init);
      await response.body?.pipeTo(new WritableStream());
      return response.status;
    } catch {
      return "failed";
    }
  }
}

export type Status = number | "failed";
