// Replaces the intents that this replica has had for too long, so that a transaction whose
// coordinator has died becomes whole even if nobody asks for its keys. Lists and watches never do.
import {
  clearInterval,
  performance,
  Semaphore,
  setInterval,
  sleep,
  sleepInBackground,
  withTimeout,
} from "@dnd/async";
import { partitionOf } from "@dnd/protocol";
import type { NodeContext } from "../../context.ts";
import type { HeldIntent } from "../../replica/intent_table.ts";
import { finishProposal } from "../proposer_node.ts";

const CHECK_INTERVAL_MS = 200;
const LOAD_RETRY_DELAY_MS = 5_000;

/** A transaction with a live coordinator needs a few round trips, or says so in its intents. */
const MAX_INTENT_AGE_MS = 1_000;

/**
 * Watching thousands of keys would slow their transaction down, and one is enough to make it whole.
 * With more intents than this, the others wait for its end, and then for the time of their
 * resolutions.
 */
const MAX_WATCHED_INTENTS = 2_000;
const RESOLUTION_MS = 0.5;

/** Each replica of a key waits this much longer than the previous one, so few rounds compete. */
const STAGGER_MS = 200;

const ROUND_TIMEOUT_MS = 30_000;

/** Limits the rounds, which must leave the node to its clients. Ending a transaction needs none. */
const CONCURRENCY = 32;

export class IntentWatchdog {
  readonly #context: NodeContext;
  readonly #shutdown = new AbortController();
  readonly #slots = new Semaphore(CONCURRENCY);
  /** When each key may be tried again, by the monotonic clock. `Infinity` during an attempt. */
  readonly #retryAt = new Map<string, number>();
  /** When each transaction that still has intents here was first seen to have ended. */
  readonly #endedAt = new Map<string, number>();
  readonly #timer = setInterval(() => this.#check(), CHECK_INTERVAL_MS).unref();

  constructor(context: NodeContext) {
    this.#context = context;
    void this.#load();
  }

  close(): void {
    this.#shutdown.abort();
    clearInterval(this.#timer);
  }

  async #load(): Promise<void> {
    const { intents, events } = this.#context;
    const { signal } = this.#shutdown;
    while (!intents.isLoaded && !signal.aborted) {
      await intents.load(signal).catch(async (error: Error) => {
        if (!signal.aborted) {
          events.emit("syncFailure", { error });
          await sleepInBackground(LOAD_RETRY_DELAY_MS);
        }
      });
    }
  }

  #check(): void {
    const { placement, quarantine } = this.#context;
    const { signal } = this.#shutdown;
    const now = performance.now();
    for (const [key, retryAt] of this.#retryAt) {
      if (retryAt <= now) {
        this.#retryAt.delete(key);
      }
    }
    if (!placement.hasJoined) {
      return;
    }

    for (const [key, held] of this.#findWatched(now)) {
      const rank = placement.routingTable.replicasOf(partitionOf(key)).indexOf(placement.self.id);
      const isDue = now - held.since >= MAX_INTENT_AGE_MS + Math.max(rank, 0) * STAGGER_MS;
      if (isDue && !this.#retryAt.has(key)) {
        this.#retryAt.set(key, Infinity);
        const replace = () =>
          withTimeout((own) => this.#replace(key, held, rank >= 0, own), {
            timeoutMs: ROUND_TIMEOUT_MS,
            signal,
          });
        void quarantine
          .guard(replace)
          // Ignoring a failure is safe: the intent stays, its age shows, and it is tried again.
          .catch(() => undefined)
          .then(() => this.#retryAt.set(key, performance.now() + MAX_INTENT_AGE_MS / 2));
      }
    }
  }

  /** Returns the first intent of each transaction, and the others once their time has come. */
  #findWatched(now: number): [key: string, held: HeldIntent][] {
    const { held } = this.#context.intents;
    const records = new Set<string>();
    const watched: [key: string, held: HeldIntent][] = [];
    // Do not copy the table, which has an entry for each key of a large transaction.
    held.forEach((each, key) => {
      const { record } = each.intent;
      const isFirst = !records.has(record);
      const resolvedAt = (this.#endedAt.get(record) ?? Infinity) + held.size * RESOLUTION_MS;
      if (isFirst || held.size <= MAX_WATCHED_INTENTS || now >= resolvedAt) {
        records.add(record);
        watched.push([key, each]);
      }
    });

    for (const record of this.#endedAt.keys()) {
      if (!records.has(record)) {
        this.#endedAt.delete(record);
      }
    }
    return watched;
  }

  /** @param isReplica false if this node only hands the register off, and has no vote on it */
  async #replace(
    key: string,
    held: HeldIntent,
    isReplica: boolean,
    signal: AbortSignal,
  ): Promise<void> {
    const context = this.#context;
    const { intents, settler } = context;
    await intents.verify(key);
    // Wait before the Prepare, which would disturb a slow coordinator still placing its intents.
    if (intents.held.get(key) === held) {
      await settler.awaitEnd(held.intent, signal);
      const { record } = held.intent;
      this.#endedAt.set(record, this.#endedAt.get(record) ?? performance.now());
    }

    // Take the keys in a random order. The replicas would otherwise compete for each of them.
    await sleep(Math.random() * STAGGER_MS, signal);
    const runRound = async () => {
      if (intents.held.get(key) === held && isReplica) {
        await finishProposal(context, key, signal);
      }
    };
    await this.#slots.run(runRound, { signal });
  }
}
