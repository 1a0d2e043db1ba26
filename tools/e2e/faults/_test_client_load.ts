// A load in which every call of @dnd/client must succeed. No two PUTs or DELETEs share a key,
// because a collision during a failure may end with an unknown outcome.
import { setTimeout } from "node:timers/promises";
import { type Client, type ClientOptions, createClient } from "@dnd/client";
import { DEADLINE_MS, GENEROUS_TIMEOUT, sample, waitUntil } from "@dnd/harness";

/** The first of them may have begun before the step. */
const CALLS_PER_STEP = 2;
const MIN_RIVALS_TURN_MS = 100;
const MAX_RIVALS_TURN_MS = 2_000;

/** The TTL outlasts the wait, so a lock that is left behind fails the test instead of expiring. */
const LOCK_OPTIONS = { waitMs: DEADLINE_MS, ttlMs: 2 * DEADLINE_MS };

/**
 * Locks and updates are not fair, so a worker that returned at once could starve its rivals. The
 * pause grows with the worker's own turn, because on a busy machine theirs take longer too.
 */
function yieldToRivals(startedAt: number): Promise<void> {
  const turnMs = performance.now() - startedAt;
  return setTimeout(Math.min(MIN_RIVALS_TURN_MS + 2 * turnMs, MAX_RIVALS_TURN_MS));
}

/** Workers that each await one call at a time. They all stop at the first failure. */
export class ClientLoad {
  readonly failures: string[] = [];
  /** For each counter, the values that its successful calls have returned. */
  readonly counters = new Map<string, number[]>();
  /** The keys below `watched/`, each of which one successful call has written. */
  readonly watchedKeys: string[] = [];

  readonly #prefix: string;
  readonly #options: readonly ClientOptions[];
  readonly #clients: Client[] = [];
  readonly #workers: Promise<void>[] = [];
  /** The number of successes of each worker. */
  readonly #progress = new Map<string, number>();
  /** Workers start one by one. On a busy machine, their hedges would overload a cold cluster. */
  #warmUp: Promise<void> = Promise.resolve();
  #isStopped = false;
  #isLockHeld = false;

  /** Starts workers on keys with the prefix, for one client with each of the options. */
  constructor(prefix: string, options: readonly ClientOptions[]) {
    this.#prefix = prefix;
    this.#options = options.map((each) => ({ ...GENEROUS_TIMEOUT, ...each }));
    this.renewClients();

    for (const index of options.keys()) {
      const activities: Record<string, (client: Client, key: string) => Promise<void>> = {
        [`increment/${index}`]: (client, key) => this.#increment(client, key),
        [`batch/${index}`]: (client, key) => this.#incrementInBatch(client, key),
        [`watched/${index}`]: (client, key) => this.#writeNewKey(client, key),
        update: (client, key) => this.#update(client, key),
        lock: (client, key) => this.#incrementUnderLock(client, key),
      };
      for (const [name, activity] of Object.entries(activities)) {
        const currentClient = () => this.#clients.at(index - options.length) as Client;
        const call = () => activity(currentClient(), prefix + name);
        this.#workers.push(this.#repeat(`${name} of client ${index}`, call));
      }
    }
  }

  /** Sends later calls through new clients, which know nothing of earlier failures. */
  renewClients(): void {
    this.#clients.push(...this.#options.map((options) => createClient(options)));
  }

  /** Waits until every worker has begun and completed a call, or a call has failed. */
  async awaitProgress(): Promise<void> {
    const start = new Map(this.#progress);
    const hasAdvanced = ([name, count]: [string, number]) =>
      count >= (start.get(name) ?? 0) + CALLS_PER_STEP;

    await waitUntil(`the load on ${this.#prefix} advances`, () => {
      return this.failures.length > 0 || [...this.#progress].every(hasAdvanced);
    });
  }

  /** Waits for the calls in flight, and closes the clients. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#workers);
    await Promise.all(this.#clients.map((client) => client.close()));
  }

  async #repeat(name: string, activity: () => Promise<void>): Promise<void> {
    this.#progress.set(name, 0);
    try {
      await (this.#warmUp = this.#warmUp.then(activity));
      while (!this.#isStopped && this.failures.length === 0) {
        await activity();
        this.#progress.set(name, (this.#progress.get(name) ?? 0) + 1);
      }
    } catch (error) {
      this.failures.push(`${name}: ${String(error)}`);
    }
  }

  #count(key: string, value: number): void {
    const values = this.counters.get(key) ?? [];
    values.push(value);
    this.counters.set(key, values);
  }

  async #increment(client: Client, key: string): Promise<void> {
    this.#count(key, (await client.increment(key)).value);
  }

  async #incrementInBatch(client: Client, key: string): Promise<void> {
    const increment = { op: "increment", key } as const;
    let previous = 0;

    for (const { value, error } of await client.batch<number>([increment, increment])) {
      if (value === undefined || value <= previous) {
        throw new Error(error?.detail ?? `A batch has returned ${value} after ${previous}`);
      }
      this.#count(key, value);
      previous = value;
    }
  }

  async #update(client: Client, key: string): Promise<void> {
    const startedAt = performance.now();
    this.#count(key, (await client.update<number>(key, (count = 0) => count + 1)).value);
    await yieldToRivals(startedAt);
  }

  async #incrementUnderLock(client: Client, key: string): Promise<void> {
    const lock = await client.lock(key, LOCK_OPTIONS);
    if (this.#isLockHeld) {
      throw new Error("Two workers hold the lock");
    }

    const startedAt = performance.now();
    this.#isLockHeld = true;
    try {
      await this.#increment(client, `${key}/count`);
      lock.signal.throwIfAborted();
    } finally {
      this.#isLockHeld = false;
    }

    await lock.release();
    await yieldToRivals(startedAt);
  }

  /** Uses a key for one call only, so that a second change can only come from a second copy. */
  async #writeNewKey(client: Client, prefix: string): Promise<void> {
    const key = `${prefix}/${crypto.randomUUID()}`;
    const options = { w: "quorum" } as const;
    const writes = [
      () => client.put(key, 1, options),
      () => client.put(key, 1, { ...options, ifNoneMatch: "*" }),
      () => client.increment(key, options),
      () => client.patch(key, { isPaid: true }, options),
    ];

    await sample(writes)();
    this.watchedKeys.push(key);
  }
}
