// Commands on permanent keys, each with a check that a linearizable store always passes. Commands
// overlap, and one that has failed may take effect at any later time, so a reply is compared only
// with what was acknowledged before its command was sent.
import { counterKey, createValue, parseValue, randomTtlSeconds, sessionKey } from "./data_set.ts";

/** Sends one Redis command. Strings in the reply are buffers. */
export type Send = (command: string, ...args: (string | number | Buffer)[]) => Promise<unknown>;

export class WrongReplyError extends Error {
  readonly key: string;

  constructor(problem: string, key: string) {
    super(`wrong reply (${problem})`);
    this.key = key;
  }
}

interface Counter {
  sent: number;
  replies: Set<number>;
  lowest: number;
  highest: number;
}

/** Each method throws a {@linkcode WrongReplyError}, or the error of `send`. */
export class CheckedCommands {
  /** Orders the events. The id of a SET is when it was sent, which no earlier run has used. */
  #logicalTime = Date.now() * 1000;
  /** When each SET of this run was acknowledged, by its id. */
  readonly #acknowledgedAt = new Map<number, number>();
  /** The greatest id of an acknowledged SET, by session. */
  readonly #latestWrites = new Map<number, number>();
  readonly #counters = new Map<number, Counter>();

  async get(send: Send, index: number): Promise<void> {
    const key = sessionKey(index);
    const latestWrite = this.#latestWrites.get(index) ?? 0;
    const reply = await send("get", key);

    check(reply instanceof Buffer, "missing key", key);
    const value = parseValue(reply);
    check(value !== undefined, "damaged value", key);
    check(value.index === index, "value of another key", key);
    check((this.#acknowledgedAt.get(value.writeId) ?? 0) >= latestWrite, "stale value", key);
  }

  async set(send: Send, index: number, valueBytes?: number): Promise<void> {
    const key = sessionKey(index);
    const writeId = ++this.#logicalTime;
    this.#acknowledgedAt.set(writeId, Infinity);
    const value = createValue(index, writeId, valueBytes);
    const reply = await send("set", key, value, "ex", randomTtlSeconds());

    check(String(reply) === "OK", "refused write", key);
    this.#acknowledgedAt.set(writeId, ++this.#logicalTime);
    this.#latestWrites.set(index, Math.max(writeId, this.#latestWrites.get(index) ?? 0));
  }

  async expire(send: Send, index: number): Promise<void> {
    const key = sessionKey(index);
    check((await send("expire", key, randomTtlSeconds())) === 1, "missing key", key);
  }

  async incr(send: Send, index: number): Promise<void> {
    const key = counterKey(index);
    const counter = this.#counters.get(index) ?? {
      sent: 0,
      replies: new Set(),
      lowest: Infinity,
      highest: 0,
    };
    this.#counters.set(index, counter);
    const highestBefore = counter.highest;
    counter.sent++;
    const reply = Number(await send("incr", key));

    check(reply > highestBefore && !counter.replies.has(reply), "lost increment", key);
    counter.replies.add(reply);
    counter.lowest = Math.min(counter.lowest, reply);
    counter.highest = Math.max(counter.highest, reply);
    check(counter.highest - counter.lowest < counter.sent, "repeated increment", key);
  }
}

export function check(condition: boolean, problem: string, key: string): asserts condition {
  if (!condition) {
    throw new WrongReplyError(problem, key);
  }
}
