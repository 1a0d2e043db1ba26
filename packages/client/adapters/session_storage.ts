import { type ConsistencyLevel, hasCode, type Item, type KeyValue } from "@dnd/api";
import { checkAdapterOptions } from "./adapter_options.ts";
import { storageKey } from "./storage_key.ts";

const DEFAULT_PREFIX = "session/";
const DEFAULT_TTL_MS = 86_400_000;

/** Short, because the response waits for the renewal, and the next request renews again. */
const RENEWAL_TIMEOUT_MS = 2_000;

/**
 * A renewal costs a consensus round, so it is skipped unless it would move the expiry time by more
 * than this share of the session's lifetime.
 */
const RENEWAL_THRESHOLD_SHARE = 0.05;
const MAX_RENEWAL_THRESHOLD_MS = 300_000;

/** Options for the express-session and koa-session stores. */
export interface SessionOptions {
  /** A client or an embedded node. The caller remains responsible for closing it. */
  client: KeyValue;
  /** The prefix of session keys. Default: `session/`. */
  prefix?: string;
  /** The TTL in milliseconds of a session whose cookie has no expiry date. Default: one day. */
  ttlMs?: number;
  /**
   * The consistency level of both reads and writes. With the default, `quorum`, every server sees a
   * login or logout at once, but a majority of the session's replicas must be reachable. With
   * `prefer-quorum`, sessions can also be created, read and ended without one. They are then not
   * changed or renewed, and a request may see a previous session.
   */
  consistency?: ConsistencyLevel;
}

interface SaveOptions {
  ttlMs: number | undefined;
  /** Whether the request has found the session under this id, and not created it. */
  wasLoaded: boolean;
}

/** Stores each session as JSON under its own key. Both session adapters are built on this class. */
export class SessionStorage {
  readonly #client: KeyValue;
  readonly #prefix: string;
  readonly #defaultTtlMs: number;
  readonly #consistency: ConsistencyLevel;

  constructor(options: SessionOptions) {
    checkAdapterOptions("a session store", options, { ttlMs: "a number", consistency: "anything" });
    this.#client = options.client;
    this.#prefix = options.prefix ?? DEFAULT_PREFIX;
    this.#defaultTtlMs = options.ttlMs ?? DEFAULT_TTL_MS;
    this.#consistency = options.consistency ?? "quorum";
  }

  get<Session>(id: string): Promise<Item<Session> | undefined> {
    return this.#client.entry<Session>(this.#key(id), { r: this.#consistency });
  }

  /**
   * Saves a session. One that was loaded earlier is saved only if it still exists, or a slow
   * request would undo a logout. That condition needs a majority, so the level `one` goes without
   * it.
   */
  async set(id: string, session: unknown, { ttlMs, wasLoaded }: SaveOptions): Promise<void> {
    const isConditional = wasLoaded && this.#consistency !== "one" && this.#consistency !== 1;
    try {
      // Both libraries specify `JSON.stringify()`, which accepts values that `put()` would reject.
      await this.#client.put(this.#key(id), JSON.stringify(session), {
        ...this.#writeOptions(ttlMs),
        contentType: "application/json",
        ...(isConditional && { ifMatch: "*" }),
      });
    } catch (error) {
      // The session has ended, as it would have if the logout had come just after this save.
      if (!hasCode(error, "precondition-failed")) {
        throw error;
      }
    }
  }

  /**
   * Whether a renewal would move an expiry time, in either direction, far enough to be worthwhile.
   *
   * @param expiresAt in milliseconds since the Unix epoch, or undefined if it is not known
   */
  needsRenewal(expiresAt: number | undefined, lifetimeMs: number = this.#defaultTtlMs): boolean {
    const thresholdMs = Math.min(lifetimeMs * RENEWAL_THRESHOLD_SHARE, MAX_RENEWAL_THRESHOLD_MS);
    return expiresAt === undefined || Math.abs(Date.now() + lifetimeMs - expiresAt) > thresholdMs;
  }

  /**
   * Renews a session's TTL and merges `changes` into it. Its other fields are not rewritten, so
   * this cannot undo a concurrent request's changes or logout. It never rejects.
   */
  async renew(id: string, changes: object, ttlMs?: number): Promise<void> {
    try {
      await this.#client.patch(this.#key(id), changes, {
        ...this.#writeOptions(ttlMs),
        ifMatch: "*",
        timeoutMs: RENEWAL_TIMEOUT_MS,
      });
    } catch {
      // Either the session has ended, or the next request renews it. Neither should fail this one.
    }
  }

  async destroy(id: string): Promise<void> {
    await this.#client.delete(this.#key(id), { w: this.#consistency });
  }

  /** Returns all sessions, each with its `id`. */
  async all<Session extends object>(): Promise<(Session & { id: string })[]> {
    const items = this.#client.entries<Session>({
      prefix: this.#prefix,
      values: true,
      r: this.#consistency,
    });

    const sessions = [];
    for await (const { key, value } of items) {
      if (value !== undefined) {
        sessions.push({ ...value, id: key.slice(this.#prefix.length) });
      }
    }
    return sessions;
  }

  async count(): Promise<number> {
    const items = this.#client.entries({ prefix: this.#prefix, r: this.#consistency });

    let count = 0;
    while ((await items.next()).done !== true) {
      count++;
    }
    return count;
  }

  async clear(): Promise<void> {
    await this.#client.deletePrefix(this.#prefix, { w: this.#consistency });
  }

  #key(id: string): string {
    return storageKey(this.#prefix, id);
  }

  #writeOptions(ttlMs: number = this.#defaultTtlMs): { ttlMs: number; w: ConsistencyLevel } {
    // A TTL must be positive, even if the cookie has already expired.
    return { ttlMs: Math.max(Math.ceil(ttlMs), 1), w: this.#consistency };
  }
}
