// Replaces the locks that this replica has had for too long, so that a transaction whose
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
import { Strict } from "../../coordinator/policy/strict.ts";
import type { HeldLock } from "../../replica/lock_table.ts";
import { Proposer } from "../proposer.ts";
import { proposerNodeOf } from "../proposer_node.ts";

const CHECK_INTERVAL_MS = 200;
const LOAD_RETRY_DELAY_MS = 5_000;

/**
 * A transaction whose coordinator is alive needs a few round trips, or else says so in its locks.
 */
const MAX_LOCK_AGE_MS = 1_000;

/**
 * Watching each of thousands of keys would slow their transaction down. One lock is enough to make
 * it whole, so the others wait this long for each lock that the replica has.
 */
const MAX_AGE_PER_LOCK_MS = 0.5;

/**
 * Each replica of a key waits this much longer than the previous one, so that few rounds compete.
 */
const STAGGER_MS = 200;

const ROUND_TIMEOUT_MS = 30_000;

/** Limits the rounds, which must leave the node to its clients. Ending a transaction needs none. */
const CONCURRENCY = 32;

export class LockWatchdog {
  readonly #context: NodeContext;
  readonly #shutdown = new AbortController();
  readonly #slots = new Semaphore(CONCURRENCY);
  /** When each key may be tried again, by the monotonic clock. `Infinity` during an attempt. */
  readonly #retryAt = new Map<string, number>();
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
    const { locks, events } = this.#context;
    const { signal } = this.#shutdown;
    while (!locks.isLoaded && !signal.aborted) {
      await locks.load(signal).catch(async (error: Error) => {
        if (!signal.aborted) {
          events.emit("syncFailure", { error });
          await sleepInBackground(LOAD_RETRY_DELAY_MS);
        }
      });
    }
  }

  #check(): void {
    const { locks, placement, quarantine } = this.#context;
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

    const maxAgeMs = Math.max(MAX_LOCK_AGE_MS, locks.held.size * MAX_AGE_PER_LOCK_MS);
    const records = new Set<string>();
    for (const [key, held] of locks.held) {
      const dueAt = held.since + (records.has(held.lock.record) ? maxAgeMs : MAX_LOCK_AGE_MS);
      records.add(held.lock.record);
      if (now < dueAt) {
        continue;
      }
      const rank = placement.routingTable.replicasOf(partitionOf(key)).indexOf(placement.self.id);
      const isDue = now >= dueAt + Math.max(rank, 0) * STAGGER_MS;
      if (isDue && !this.#retryAt.has(key)) {
        this.#retryAt.set(key, Infinity);
        const replace = () =>
          withTimeout((own) => this.#replace(key, held, rank >= 0, own), {
            timeoutMs: ROUND_TIMEOUT_MS,
            signal,
          });
        void quarantine
          .guard(replace)
          // Ignoring a failure is safe: the lock stays, its age shows, and it is tried again.
          .catch(() => undefined)
          .then(() => this.#retryAt.set(key, performance.now() + MAX_LOCK_AGE_MS / 2));
      }
    }
  }

  /** @param isReplica false if this node only hands the register off, and has no vote on it */
  async #replace(
    key: string,
    held: HeldLock,
    isReplica: boolean,
    signal: AbortSignal,
  ): Promise<void> {
    const context = this.#context;
    const { locks, settler } = context;
    await locks.verify(key);
    // Wait before the Prepare, which would disturb a slow coordinator that is still locking.
    if (locks.held.get(key) === held) {
      await settler.awaitEnd(held.lock, signal);
    }

    // Take the keys in a random order. The replicas would otherwise compete for each of them.
    await sleep(Math.random() * STAGGER_MS, signal);
    const runRound = async () => {
      if (locks.held.get(key) === held && isReplica) {
        const replicas = new Strict(context, { level: "quorum", signal, awaitsOwnVote: true });
        await new Proposer(proposerNodeOf(context), replicas, key, [], { signal }).decide();
      }
    };
    await this.#slots.run(runRound, { signal });
  }
}
