// Interleaves the lives of many users' keys, one command at a time, so that the rate stays fixed.
import { randomInt } from "node:crypto";
import { sample } from "@dnd/harness";
import type { Send } from "./checked_commands.ts";
import { zipfianIndex } from "./data_set.ts";
import { type Life, limiter, lock, revisit, session } from "./lives.ts";

const REVISIT_SHARE = 0.05;
const MAX_ENDED_KEYS = 100_000;

/** The kinds of life, each as often as it is likely. */
const LIVES = [session, session, session, session, session, limiter, limiter, limiter, lock];

/** Users have a Zipfian popularity, so some keep their sessions alive, and the others' expire. */
const USER_COUNT = 50_000;

interface Step {
  user: string;
  life: Life;
  command: Parameters<Send>;
}

export class Churn {
  /** The lives that wait for a visit, by kind and user. */
  readonly #idle = new Map<string, Life>();
  /** The next commands of the visits in progress. */
  readonly #ready: Step[] = [];
  /** A sample of the keys that must stay absent. */
  readonly #endedKeys: string[] = [];

  /** Sends one command. Throws a `WrongReplyError`, or the error of `send`. */
  async step(send: Send): Promise<void> {
    while (this.#ready.length === 0) {
      this.#beginVisit();
    }

    const { user, life, command } = this.#ready.shift() as Step;
    const sentAt = Date.now();
    const value = await send(...command);
    this.#schedule(user, life, life.next({ value, sentAt, receivedAt: Date.now() }));
  }

  /** If two visits of a user overlap, the second begins a new life, and one is left to expire. */
  #beginVisit(): void {
    const isRevisit = this.#endedKeys.length > 0 && Math.random() < REVISIT_SHARE;
    const begin = isRevisit ? () => revisit(sample(this.#endedKeys)) : sample(LIVES);
    const user = `${begin.name} ${zipfianIndex(USER_COUNT)}`;
    const life = this.#idle.get(user) ?? begin();

    this.#idle.delete(user);
    this.#schedule(user, life, life.next());
  }

  #schedule(user: string, life: Life, next: ReturnType<Life["next"]>): void {
    if (next.done === true) {
      if (next.value !== undefined) {
        const { length } = this.#endedKeys;
        this.#endedKeys[length < MAX_ENDED_KEYS ? length : randomInt(length)] = next.value;
      }
    } else if (next.value === "idle") {
      this.#idle.set(user, life);
    } else {
      this.#ready.push({ user, life, command: next.value });
    }
  }
}
