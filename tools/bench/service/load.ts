// An open-loop load. Commands are sent on a schedule and timed from when they were due, so a stall
// counts against every command that it delays, and does not lower the rate.
import { type NodeProcess, sample } from "@dnd/harness";
import { Redis } from "ioredis";
import { type Send, WrongReplyError } from "./checked_commands.ts";
import type { Workload } from "./workload.ts";

/** Replies on one connection keep their order, so with few a slow command would delay the rest. */
const CONNECTIONS_PER_POOL = 16;
/** Longer than a node's own timeout, whose error says more. */
const COMMAND_TIMEOUT_MS = 15_000;

export interface Outcome {
  command: string;
  latencyMs: number;
  /** The kind of error, if the command has failed. */
  error?: string;
  /** The node, the key and the whole message of that error. */
  detail?: string;
}

/** Opens a connection that neither reconnects nor resends, which could apply an INCR twice. */
export function connect(node: NodeProcess, db: number, commandTimeout?: number): Redis {
  const options = { db, commandTimeout, retryStrategy: () => null, enableReadyCheck: false };
  // The commands on a broken connection report the failure.
  return new Redis(node.redisUrl, options).on("error", () => undefined);
}

export class Load {
  wrongReplyCount = 0;
  workload: Workload;

  /** The connections to each node, by database. */
  readonly #pools = new Map<NodeProcess, Record<number, Redis[]>>();
  #timer: NodeJS.Timeout | undefined;

  constructor(workload: Workload) {
    this.workload = workload;
  }

  /** Sends `rate` commands a second, unless it does already. `dueAt` is a `performance.now()`. */
  start(rate: number, record: (dueAt: number, outcome: Promise<Outcome>) => void): void {
    if (this.#timer !== undefined) {
      return;
    }

    const intervalMs = 1000 / rate;
    let dueAt = performance.now();

    const sendDueCommands = () => {
      for (const now = performance.now(); dueAt <= now; dueAt += intervalMs) {
        record(dueAt, this.#run(dueAt));
      }
      this.#timer = setTimeout(sendDueCommands, Math.ceil(dueAt - performance.now()));
    };
    sendDueCommands();
  }

  /** Gives a node its share of the commands, unless it has one. */
  add(node: NodeProcess): void {
    if (!this.#pools.has(node)) {
      this.#pools.set(node, {});
    }
  }

  /** Stops sending to a node, and waits for its outstanding replies. */
  async drain(node: NodeProcess): Promise<void> {
    const pool = Object.values(this.#pools.get(node) ?? {}).flat();
    this.#pools.delete(node);
    await Promise.allSettled(pool.map((connection) => connection.ping()));
    pool.forEach((connection) => connection.disconnect());
  }

  async stop(): Promise<void> {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    await Promise.all([...this.#pools.keys()].map((node) => this.drain(node)));
  }

  async #run(dueAt: number): Promise<Outcome> {
    let command = "";
    let target = "";
    const sendTo =
      (database: number): Send =>
      (name, ...args) => {
        command = name;
        const { node, connection } = this.#nextConnection(database);
        target = `${String(name === "eval" ? args[2] : args[0])} on ${node.name}`;
        return connection.callBuffer(name, ...args);
      };

    try {
      await this.workload(sendTo);
      return { command, latencyMs: performance.now() - dueAt };
    } catch (error) {
      const latencyMs = performance.now() - dueAt;
      const detail = `${target}: ${(error as Error).message}`;
      if (error instanceof WrongReplyError && this.wrongReplyCount++ === 0) {
        console.error(`${command} ${error.key}: ${error.message}`);
      }
      return { command, latencyMs, error: kindOf(error as Error), detail };
    }
  }

  #nextConnection(database: number): { node: NodeProcess; connection: Redis } {
    if (this.#pools.size === 0) {
      throw new Error("no node is ready");
    }

    const [node, pools] = sample([...this.#pools]);
    const open = () => connect(node, database, COMMAND_TIMEOUT_MS);
    const pool = (pools[database] ??= Array.from({ length: CONNECTIONS_PER_POOL }, open));
    const previous = pool.shift() as Redis;
    const connection = previous.status === "end" ? open() : previous;
    pool.push(connection);
    return { node, connection };
  }
}

/** Returns the first sentence of an error, without the keys and numbers that make it unique. */
function kindOf({ message }: Error): string {
  return message.replace(/\. .*/s, "").replace(/"[^"]*"|\w*\d\w*/g, "_");
}
