/**
 * A store for [express-rate-limit](https://express-rate-limit.mintlify.app).
 *
 * @module
 */
import { type ConsistencyLevel, invalidArgument, type KeyValue } from "@dnd/api";
import { type AdapterClient, toAdapterClient } from "./adapter_client.ts";
import { checkAdapterOptions } from "./adapter_options.ts";
import { ClockOffset } from "./clock_offset.ts";
import { storageKey } from "./storage_key.ts";
import { toTtl } from "./ttl.ts";

const DEFAULT_PREFIX = "rate-limit/";
/** The default of express-rate-limit, which passes the actual window to `init()`. */
const DEFAULT_WINDOW_MS = 60_000;

/** Options for {@linkcode DndRateLimitStore}. */
export interface DndRateLimitStoreOptions {
  /** A client or an embedded node. The caller remains responsible for closing it. */
  client: KeyValue;
  /** The prefix of the counters' keys. Each limiter needs its own. Default: `rate-limit/`. */
  prefix?: string | undefined;
  /**
   * The consistency level of both reads and writes. Default: `quorum`, except that hits are counted
   * at `one`, so that an expired counter soon frees its space. Counting and resetting need a
   * majority of the replicas at every level.
   */
  consistency?: ConsistencyLevel | undefined;
}

/** The hits of one client in its current window. */
export interface RateLimitInfo {
  totalHits: number;
  /** When the window ends, by this server's clock. */
  resetTime: Date | undefined;
}

/**
 * Counts requests in dnd, so that several servers share one limit. A client's window starts with
 * its first request, and is one counter that expires when the window ends.
 *
 * @example
 * ```ts
 * const store = new DndRateLimitStore({ client: dnd });
 * app.use(rateLimit({ windowMs: 60_000, limit: 100, store }));
 * ```
 */
export class DndRateLimitStore {
  /** Tells express-rate-limit that the counters are shared with other instances. */
  readonly localKeys: boolean = false;
  readonly prefix: string;
  readonly #client: AdapterClient;
  readonly #consistency: ConsistencyLevel | undefined;
  readonly #clockOffset: ClockOffset;
  #windowMs = DEFAULT_WINDOW_MS;

  /** @throws {DndError} `invalid-argument` if an option is invalid, or the prefix is empty */
  constructor(options: DndRateLimitStoreOptions) {
    checkAdapterOptions("DndRateLimitStore", options, { consistency: "anything" });
    const { client, prefix = DEFAULT_PREFIX, consistency } = options;
    if (prefix === "") {
      throw invalidArgument("Cannot create a rate limit store: the prefix must not be empty");
    }

    this.prefix = prefix;
    this.#client = toAdapterClient(client);
    this.#consistency = consistency;
    this.#clockOffset = new ClockOffset(this.#client);
  }

  /** Called by the middleware with its options. */
  init({ windowMs }: { windowMs: number }): void {
    this.#windowMs = toTtl(windowMs);
  }

  /** Returns a client's hits, or undefined if it has no current window. */
  async get(key: string): Promise<RateLimitInfo | undefined> {
    const item = await this.#client.entry<number>(this.#key(key), {
      r: this.#consistency ?? "quorum",
    });
    return item && this.#toInfo(item);
  }

  /** Counts a hit, and starts a window if the client has none. */
  async increment(key: string): Promise<RateLimitInfo> {
    const { value, expiresAt } = await this.#add(key, 1);
    // The middleware requires a positive count. The counter can be briefly negative, while
    // `decrement` undoes a subtraction that has reached a new window.
    return this.#toInfo({ value: Math.max(1, value), expiresAt });
  }

  /**
   * Takes back a hit. Does nothing if the window has ended or has no hits. A failure is logged, and
   * leaves the hit counted: express-rate-limit 7 does not catch it, which would end the process.
   */
  async decrement(key: string): Promise<void> {
    await this.#takeBack(key).catch((error: unknown) => warn("take back a hit", error));
  }

  async #takeBack(key: string): Promise<void> {
    const current = await this.get(key);
    if (current === undefined || current.totalHits === 0) {
      return;
    }

    // If the window has ended since the read, this creates a new counter at -1. Undo that, or the
    // client would get an extra request in its next window.
    const { value } = await this.#add(key, -1);
    if (value < 0) {
      await this.#add(key, 1);
    }
  }

  /**
   * Ends a client's window. A failure is also logged, and ends no process if it is not caught: the
   * middleware's `resetKey()` is declared to return nothing, so applications do not await it.
   */
  resetKey(key: string): Promise<void> {
    const reset = this.#reset(key);
    reset.catch((error: unknown) => warn("reset a key", error));
    return reset;
  }

  async #reset(key: string): Promise<void> {
    await this.#client.delete(this.#key(key), { w: this.#resetLevel });
  }

  /** Ends the windows of all clients. */
  async resetAll(): Promise<void> {
    await this.#client.deletePrefix(this.prefix, { w: this.#resetLevel });
  }

  /** A majority counts the hits, and its next count would overrule a delete that it has missed. */
  get #resetLevel(): ConsistencyLevel {
    const level = this.#consistency ?? "quorum";
    return level === "one" || level === 1 || level === "prefer-quorum" ? "quorum" : level;
  }

  /** The middleware compares `resetTime` with its own clock, for example for `Retry-After`. */
  #toInfo({ value, expiresAt }: { value: number; expiresAt?: number }): RateLimitInfo {
    const resetTime =
      expiresAt === undefined ? undefined : new Date(expiresAt - this.#clockOffset.ms);
    return { totalHits: Math.max(0, value), resetTime };
  }

  #key(key: string): string {
    return storageKey(this.prefix, key);
  }

  #add(key: string, by: number): Promise<{ value: number; expiresAt?: number }> {
    const options = { by, ttlMs: this.#windowMs, w: this.#consistency ?? "one" };
    return this.#client.increment(this.#key(key), options);
  }
}

function warn(action: string, error: unknown): void {
  console.warn(`The dnd rate limit store could not ${action}: ${String(error)}`);
}
