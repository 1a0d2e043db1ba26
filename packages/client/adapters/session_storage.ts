import type { ConsistencyLevel, KeyValue } from "@dnd/api";
import { storageKey } from "./storage_key.ts";

const DEFAULT_PREFIX = "session/";
const DEFAULT_TTL_MS = 86_400_000;

/** Short, because the response waits for the renewal, and the next request renews again. */
const RENEWAL_TIMEOUT_MS = 2_000;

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
   * `one`, a single replica suffices, but the next request may see the previous session.
   */
  consistency?: ConsistencyLevel;
}

/** Stores each session as JSON under its own key. Both session adapters are built on this class. */
export class SessionStorage {
  readonly #client: KeyValue;
  readonly #prefix: string;
  readonly #defaultTtlMs: number;
  readonly #consistency: ConsistencyLevel;

  constructor(options: SessionOptions) {
    this.#client = options.client;
    this.#prefix = options.prefix ?? DEFAULT_PREFIX;
    this.#defaultTtlMs = options.ttlMs ?? DEFAULT_TTL_MS;
    this.#consistency = options.consistency ?? "quorum";
  }

  get<Session>(id: string): Promise<Session | undefined> {
    return this.#client.get<Session>(this.#key(id), { r: this.#consistency });
  }

  async set(id: string, session: unknown, ttlMs?: number): Promise<void> {
    // Both libraries specify `JSON.stringify()`, which accepts values that `put()` would reject.
    await this.#client.put(this.#key(id), JSON.stringify(session), {
      ...this.#writeOptions(ttlMs),
      contentType: "application/json",
    });
  }

  /**
   * Renews a session's TTL and merges `changes` into it. Its other fields are not rewritten, so
   * this cannot undo a concurrent request's changes or logout.
   *
   * @throws {DndError} `precondition-failed` if the session is absent
   */
  async renew(id: string, changes: object, ttlMs?: number): Promise<void> {
    await this.#client.patch(this.#key(id), changes, {
      ...this.#writeOptions(ttlMs),
      ifMatch: "*",
      timeoutMs: RENEWAL_TIMEOUT_MS,
    });
  }

  async destroy(id: string): Promise<void> {
    await this.#client.delete(this.#key(id), { w: this.#consistency });
  }

  /** Returns all sessions, each with its `id`. Like any listing, the result may be stale. */
  async all<Session extends object>(): Promise<(Session & { id: string })[]> {
    const items = this.#client.entries<Session>({ prefix: this.#prefix, values: true });

    const sessions = [];
    for await (const { key, value } of items) {
      if (value !== undefined) {
        sessions.push({ ...value, id: key.slice(this.#prefix.length) });
      }
    }
    return sessions;
  }

  async count(): Promise<number> {
    const items = this.#client.entries({ prefix: this.#prefix });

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
