// An open-loop load. Commands are sent on a schedule and timed from when they were due, so a stall
// counts against every command that it delays, and does not lower the rate.
import { randomInt } from "node:crypto";
import { type NodeProcess, sample } from "@dnd/harness";
import { Redis } from "ioredis";
import { CheckedCommands, type Send, WrongReplyError } from "./checked_commands.ts";
import { countCounters } from "./data_set.ts";

const MIX = ["get", "set", "get", "expire", "get", "get", "set", "get", "incr", "get"] as const;

/** Replies on one connection keep their order, so with few a slow command would delay the rest. */
const CONNECTIONS_PER_NODE = 16;
/** Longer than a node's own timeout, whose error says more. */
const COMMAND_TIMEOUT_MS = 15_000;

export interface Outcome {
  command: (typeof MIX)[number];
  latencyMs: number;
  /** The kind of error, if the command has failed. */
  error?: string;
}

/** Opens a connection that neither reconnects nor resends, which could apply an INCR twice. */
export function connect(node: NodeProcess, commandTimeout?: number): Redis {
  const options = { commandTimeout, retryStrategy: () => null, enableReadyCheck: false };
  // The commands on a broken connection report the failure.
  return new Redis(node.redisUrl, options).on("error", () => undefined);
}

export class Load {
  wrongReplyCount = 0;

  readonly #commands = new CheckedCommands();
  readonly #pools = new Map<NodeProcess, Redis[]>();
  readonly #sessionCount: number;
  #timer: NodeJS.Timeout | undefined;

  constructor(sessionCount: number) {
    this.#sessionCount = sessionCount;
  }

  /** Sends `rate` commands a second. `dueAt` is on the clock of `performance.now()`. */
  start(rate: number, record: (dueAt: number, outcome: Promise<Outcome>) => void): void {
    const intervalMs = 1000 / rate;
    let dueAt = performance.now();
    let sentCount = 0;

    const sendDueCommands = () => {
      for (const now = performance.now(); dueAt <= now; dueAt += intervalMs) {
        record(dueAt, this.#run(MIX[sentCount++ % MIX.length] as Outcome["command"], dueAt));
      }
      this.#timer = setTimeout(sendDueCommands, Math.ceil(dueAt - performance.now()));
    };
    sendDueCommands();
  }

  /** Gives a node its share of the commands, unless it has one. */
  add(node: NodeProcess): void {
    if (!this.#pools.has(node)) {
      const open = () => connect(node, COMMAND_TIMEOUT_MS);
      this.#pools.set(node, Array.from({ length: CONNECTIONS_PER_NODE }, open));
    }
  }

  /** Stops sending to a node, and waits for its outstanding replies. */
  async drain(node: NodeProcess): Promise<void> {
    const pool = this.#pools.get(node) ?? [];
    this.#pools.delete(node);
    await Promise.allSettled(pool.map((connection) => connection.ping()));
    pool.forEach((connection) => connection.disconnect());
  }

  async stop(): Promise<void> {
    clearTimeout(this.#timer);
    await Promise.all([...this.#pools.keys()].map((node) => this.drain(node)));
  }

  async #run(command: Outcome["command"], dueAt: number): Promise<Outcome> {
    const keyCount = command === "incr" ? countCounters(this.#sessionCount) : this.#sessionCount;
    try {
      await this.#commands[command](this.#send, randomInt(keyCount));
      return { command, latencyMs: performance.now() - dueAt };
    } catch (error) {
      if (error instanceof WrongReplyError && this.wrongReplyCount++ === 0) {
        console.error(`${command} ${error.key}: ${error.message}`);
      }
      return { command, latencyMs: performance.now() - dueAt, error: kindOf(error as Error) };
    }
  }

  readonly #send: Send = (command, ...args) => {
    if (this.#pools.size === 0) {
      throw new Error("no node is ready");
    }

    const [node, pool] = sample([...this.#pools]);
    const previous = pool.shift() as Redis;
    const connection = previous.status === "end" ? connect(node, COMMAND_TIMEOUT_MS) : previous;
    pool.push(connection);
    return connection.callBuffer(command, ...args);
  };
}

/** Returns the first sentence of an error, without the keys and numbers that make it unique. */
function kindOf({ message }: Error): string {
  return message.replace(/\. .*/s, "").replace(/"[^"]*"|\w*\d\w*/g, "_");
}
