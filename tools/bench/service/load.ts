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
  /** Whether the error is a reply that a correct store cannot give. */
  isWrong?: boolean;
}

/** Chooses the server that gets the next command for a database. */
type Route = (database: number) => { name: string; send: Send };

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
  #stopSchedule: (() => void) | undefined;

  constructor(workload: Workload) {
    this.workload = workload;
  }

  /** Sends `rate` commands a second, unless it does already. `dueAt` is a `performance.now()`. */
  start(rate: number, record: (dueAt: number, outcome: Promise<Outcome>) => void): void {
    this.#stopSchedule ??= schedule(rate, (dueAt) => record(dueAt, this.run(dueAt)));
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
    this.#stopSchedule?.();
    this.#stopSchedule = undefined;
    await Promise.all([...this.#pools.keys()].map((node) => this.drain(node)));
  }

  /** Sends one command. */
  async run(dueAt: number): Promise<Outcome> {
    const outcome = await runCommand(this.workload, this.#route, dueAt);
    if (outcome.isWrong === true && this.wrongReplyCount++ === 0) {
      console.error(`${outcome.command} ${outcome.detail}`);
    }
    return outcome;
  }

  readonly #route: Route = (database) => {
    if (this.#pools.size === 0) {
      throw new Error("no node is ready");
    }

    const [node, pools] = sample([...this.#pools]);
    const open = () => connect(node, database, COMMAND_TIMEOUT_MS);
    const pool = (pools[database] ??= Array.from({ length: CONNECTIONS_PER_POOL }, open));
    const previous = pool.shift() as Redis;
    const connection = previous.status === "end" ? open() : previous;
    pool.push(connection);
    return { name: node.name, send: (command, ...args) => connection.callBuffer(command, ...args) };
  };
}

/** Calls `onDue` `rate` times a second, and catches up after a delay. Returns how to stop it. */
export function schedule(rate: number, onDue: (dueAt: number) => void): () => void {
  const intervalMs = 1000 / rate;
  let dueAt = performance.now();
  let timer: NodeJS.Timeout;

  const catchUp = () => {
    for (const now = performance.now(); dueAt <= now; dueAt += intervalMs) {
      onDue(dueAt);
    }
    timer = setTimeout(catchUp, Math.max(0, Math.ceil(dueAt - performance.now())));
  };
  catchUp();
  return () => clearTimeout(timer);
}

/** Sends the workload's next command. A failure is an outcome too, so this never rejects. */
export async function runCommand(
  workload: Workload,
  route: Route,
  dueAt: number,
): Promise<Outcome> {
  let command = "";
  let target = "";
  const sendTo =
    (database: number): Send =>
    (name, ...args) => {
      command = name;
      const server = route(database);
      target = `${String(name === "eval" ? args[2] : args[0])} on ${server.name}`;
      return server.send(name, ...args);
    };

  try {
    await workload(sendTo);
    return { command, latencyMs: performance.now() - dueAt };
  } catch (error) {
    return {
      command,
      latencyMs: performance.now() - dueAt,
      error: kindOf(error as Error),
      detail: `${target}: ${(error as Error).message}`,
      isWrong: error instanceof WrongReplyError,
    };
  }
}

/** Returns the first sentence of an error, without the keys and numbers that make it unique. */
function kindOf({ message }: Error): string {
  return message.replace(/\. .*/s, "").replace(/"[^"]*"|\w*\d\w*/g, "_");
}
