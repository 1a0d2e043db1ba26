// Sends the commands of the load curve, and records how each has ended.
import { randomInt } from "node:crypto";
import { setTimeout } from "node:timers/promises";
import { sample } from "@dnd/harness";
import { CheckedCommands, type Send, WrongReplyError } from "../service/checked_commands.ts";
import { MIX } from "../service/workload.ts";

/** Sessions, and as many counters. */
export const KEY_COUNT = 5_000;

const TICK_MS = 5;

/** A generator that is further behind skips commands, so the rate really offered can be lower. */
const MAX_LAG_MS = 100;

/** Times are by `performance.now()`. */
export interface Outcome {
  /** When the command was scheduled, so that a stall counts against those that it holds up. */
  dueAt: number;
  endedAt: number;
  isWrite: boolean;
  error: Error | undefined;
}

/** Every method rejects if a reply is wrong. */
export class Load {
  readonly #commands = new CheckedCommands();

  async fill(send: Send): Promise<void> {
    let next = 0;
    const fillNext = async () => {
      while (next < KEY_COUNT) {
        await this.#commands.set(send, next++);
      }
    };
    await Promise.all(Array.from({ length: 64 }, fillNext));
  }

  /** An open loop: sends at a fixed rate, however slow the replies are, and then awaits them. */
  async offer(senders: readonly Send[], rate: number, durationMs: number): Promise<Outcome[]> {
    const startedAt = performance.now();
    const outcomes: Promise<Outcome>[] = [];
    const intervalMs = 1000 / rate;
    for (let dueAt = startedAt; dueAt < startedAt + durationMs;) {
      const now = performance.now();
      for (dueAt = Math.max(dueAt, now - MAX_LAG_MS); dueAt <= now; dueAt += intervalMs) {
        outcomes.push(this.#sendOne(sample(senders), dueAt));
      }
      await setTimeout(Math.max(TICK_MS, dueAt - performance.now()));
    }
    return Promise.all(outcomes);
  }

  /** A closed loop: each caller sends a command as soon as it has the previous reply. */
  async saturate(
    senders: readonly Send[],
    callers: number,
    durationMs: number,
  ): Promise<Outcome[]> {
    const endsAt = performance.now() + durationMs;
    const outcomes: Outcome[] = [];
    const call = async (_: unknown, index: number) => {
      while (performance.now() < endsAt) {
        const send = senders[index % senders.length] as Send;
        outcomes.push(await this.#sendOne(send, performance.now()));
      }
    };
    await Promise.all(Array.from({ length: callers }, call));
    return outcomes;
  }

  async #sendOne(send: Send, dueAt: number): Promise<Outcome> {
    const command = sample(MIX);
    const error = await this.#commands[command](send, randomInt(KEY_COUNT)).then(
      () => undefined,
      (cause: Error) => (cause instanceof WrongReplyError ? Promise.reject(cause) : cause),
    );
    return { dueAt, endedAt: performance.now(), isWrite: command !== "get", error };
  }
}
