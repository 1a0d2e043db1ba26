// A request saves a session that it has loaded only if that still exists, or a slow request would
// undo a logout. That also holds if the session has expired: a logout after the expiry finds
// nothing to delete, and so leaves no trace.
import { type ConsistencyLevel, DndError, hasCode, type KeyValue, type PutOptions } from "@dnd/api";
import { performance } from "@dnd/async";
import { type AdapterClient, toAdapterClient } from "./adapter_client.ts";
import { checkAdapterOptions, checkDuration } from "./adapter_options.ts";
import { ClockOffset } from "./clock_offset.ts";
import { storageKey } from "./storage_key.ts";
import { toTtl } from "./ttl.ts";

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

/** In an outage, the renewal of every request fails. */
const WARNING_INTERVAL_MS = 60_000;

/** Options for the express-session and koa-session stores. */
export interface SessionOptions {
  /** A client or an embedded node. The caller remains responsible for closing it. */
  client: KeyValue;
  /** The prefix of session keys. Default: `session/`. */
  prefix?: string | undefined;
  /** The TTL in milliseconds of a session whose cookie has no expiry date. Default: one day. */
  ttlMs?: number | undefined;
  /**
   * The consistency level of both reads and writes. With the default, `quorum`, every server sees a
   * login or logout at once, but a majority of the session's replicas must be reachable. With
   * `prefer-quorum`, sessions can also be created, read and ended without one. They are then not
   * changed or renewed, and a request may see a previous session.
   */
  consistency?: ConsistencyLevel | undefined;
}

/** A session, and when it expires by this server's clock. */
export interface StoredSession<Session> {
  value: Session;
  expiresAt: number | undefined;
}

/** Whether a request has found its session, has created and already saved it, or neither. */
export type SessionOrigin = "loaded" | "saved" | "new";

interface SaveOptions {
  ttlMs: number | undefined;
  origin: SessionOrigin;
}

interface RenewalOptions extends Pick<SaveOptions, "ttlMs"> {
  /** The fields that have the session's lifetime. */
  changes: object;
}

/** Stores each session as JSON under its own key. Both session adapters are built on this class. */
export class SessionStorage {
  readonly #client: AdapterClient;
  readonly #prefix: string;
  readonly #defaultTtlMs: number;
  readonly #consistency: ConsistencyLevel;
  readonly #clockOffset: ClockOffset;
  #warnedAt = -Infinity;

  constructor(options: SessionOptions) {
    checkAdapterOptions("a session store", options, { ttlMs: "a number", consistency: "anything" });
    checkDuration("ttlMs", options.ttlMs, "a session store");

    this.#client = toAdapterClient(options.client);
    this.#clockOffset = new ClockOffset(this.#client);
    this.#prefix = options.prefix ?? DEFAULT_PREFIX;
    this.#defaultTtlMs = options.ttlMs ?? DEFAULT_TTL_MS;
    this.#consistency = options.consistency ?? "quorum";
  }

  async get<Session>(id: string): Promise<StoredSession<Session> | undefined> {
    const item = await this.#client.entry<Session>(this.#key(id), { r: this.#consistency });
    const expiresAt = item?.expiresAt === undefined ? undefined : this.toLocalTime(item.expiresAt);
    return item && { value: item.value, expiresAt };
  }

  /** Converts a stored time to this server's clock. */
  toLocalTime(time: number): number {
    return time - this.#clockOffset.ms;
  }

  /** Converts a time of this server's clock, for storing it in a session. */
  async toClusterTime(id: string, time: number): Promise<number> {
    return time + (await this.#clockOffset.measure(this.#key(id)));
  }

  /** @throws {DndError} `not-found` if the session has ended during its request */
  async set(id: string, session: unknown, { ttlMs, origin }: SaveOptions): Promise<void> {
    if (isOver(ttlMs)) {
      return this.destroy(id);
    }

    const options = this.#writeOptions(ttlMs);
    if (!this.#checksForLogout(origin)) {
      return this.#put(id, session, options);
    }
    const isSaved = await succeeds(this.#put(id, session, { ...options, ifMatch: "*" }));
    if (!isSaved) {
      // Koa and Express respond with the status of an error, and 404 would blame the URL.
      throw new DndError(
        "not-found",
        "Cannot save the session: it has expired or was destroyed during this request. Its " +
          "changes are not stored, and the user needs a new session",
        { status: 500, outcome: "not-applied" },
      );
    }
  }

  /**
   * The check needs a majority. The level `one` therefore goes without it, and so does a login at
   * `prefer-quorum`, which may save its new session twice.
   */
  #checksForLogout(origin: SessionOrigin): boolean {
    if (origin === "new" || this.#consistency === "one" || this.#consistency === 1) {
      return false;
    }
    return origin === "loaded" || this.#consistency !== "prefer-quorum";
  }

  /**
   * Whether a renewal would move an expiry time, in either direction, far enough to be worthwhile.
   *
   * @param expiresAt by this server's clock, or undefined if it is not known
   */
  needsRenewal(expiresAt: number | undefined, lifetimeMs: number | undefined): boolean {
    const { ttlMs } = this.#writeOptions(lifetimeMs);
    const thresholdMs = Math.min(ttlMs * RENEWAL_THRESHOLD_SHARE, MAX_RENEWAL_THRESHOLD_MS);
    return expiresAt === undefined || Math.abs(Date.now() + ttlMs - expiresAt) > thresholdMs;
  }

  /**
   * Renews a session's TTL and merges `changes` into it. Its other fields are not rewritten, so
   * this cannot undo a concurrent request's changes or logout. A failure is logged, and does not
   * fail the request, because the next one renews the session again.
   */
  async renew(id: string, { changes, ttlMs }: RenewalOptions): Promise<void> {
    const options = { ...this.#writeOptions(ttlMs), timeoutMs: RENEWAL_TIMEOUT_MS };
    try {
      if (isOver(ttlMs)) {
        return await this.destroy(id);
      }

      const patch = new TextEncoder().encode(JSON.stringify(changes));
      await succeeds(this.#client.patch(this.#key(id), patch, { ...options, ifMatch: "*" }));
    } catch (error) {
      if (performance.now() - this.#warnedAt > WARNING_INTERVAL_MS) {
        this.#warnedAt = performance.now();
        console.warn(`The dnd session store could not renew a session: ${String(error)}`);
      }
    }
  }

  async #put(id: string, session: unknown, options: PutOptions): Promise<void> {
    // Both libraries specify `JSON.stringify()`, which accepts values that `put()` would reject.
    const json = JSON.stringify(session);
    await this.#client.put(this.#key(id), json, { ...options, contentType: "application/json" });
  }

  async destroy(id: string): Promise<void> {
    await this.#client.delete(this.#key(id), { w: this.#consistency });
  }

  /** Returns all sessions, each with its `id`. */
  async all<Session extends object>(): Promise<(Session & { id: string })[]> {
    const query = { prefix: this.#prefix, values: true, r: this.#consistency };
    const pages = await Array.fromAsync(this.#client.pages<Session>(query));
    return pages.flat().map(({ key, value }) => ({ ...value, id: key.slice(this.#prefix.length) }));
  }

  async count(): Promise<number> {
    let count = 0;
    for await (const items of this.#client.pages({ prefix: this.#prefix, r: this.#consistency })) {
      count += items.length;
    }
    return count;
  }

  async clear(): Promise<void> {
    await this.#client.deletePrefix(this.#prefix, { w: this.#consistency });
  }

  #key(id: string): string {
    return storageKey(this.#prefix, id);
  }

  #writeOptions(ttlMs: number | undefined): { ttlMs: number; w: ConsistencyLevel } {
    // A cookie with an invalid date, as from a `maxAge` of `Infinity`, has no lifetime of its own.
    const isUsable = ttlMs !== undefined && !Number.isNaN(ttlMs);
    return { ttlMs: toTtl(isUsable ? ttlMs : this.#defaultTtlMs), w: this.#consistency };
  }
}

/** An application can log a user out by giving the cookie a date in the past. */
function isOver(ttlMs: number | undefined): boolean {
  return ttlMs !== undefined && ttlMs <= 0;
}

/** Whether the precondition of a write holds. */
async function succeeds(write: Promise<unknown>): Promise<boolean> {
  try {
    await write;
    return true;
  } catch (error) {
    if (hasCode(error, "precondition-failed")) {
      return false;
    }
    throw error;
  }
}
