import { callbackify } from "node:util";
import { type Callback, ExpressStore, type SessionData } from "./express_store.ts";
import { type SessionOptions, SessionStorage } from "./session_storage.ts";

/**
 * Limits the expiry times that are kept between `get` and `touch`. Dropping one is harmless:
 * `touch` then renews the session without checking whether that is necessary.
 */
const MAX_REMEMBERED_EXPIRIES = 10_000;

/**
 * A store for [express-session](https://github.com/expressjs/session). The constructor throws if
 * that package is not installed.
 *
 * @example
 * ```ts
 * const store = new DndStore({ client: dnd });
 * app.use(session({ store, secret, resave: false, saveUninitialized: false }));
 * ```
 */
export class DndStore extends ExpressStore {
  readonly #storage: SessionStorage;
  /** When each recently loaded session expires, the least recently loaded first. */
  readonly #expiries = new Map<string, number>();
  /** The id under which each session object was loaded. */
  readonly #loadedIds = new WeakMap<object, unknown>();

  constructor(options: SessionOptions) {
    super();
    this.#storage = new SessionStorage(options);
  }

  get(id: string, callback: Callback<SessionData>): void {
    callbackify(() => this.#load(id))(callback);
  }

  /** express-session calls this for each session that it has loaded, but not for a new one. */
  override createSession<Session>(request: object, data: SessionData): Session {
    const session = super.createSession<Session & { id: unknown }>(request, data);
    this.#loadedIds.set(session, session.id);
    return session;
  }

  set(id: string, session: SessionData, callback: Callback = noop): void {
    this.#expiries.delete(id);
    const options = { ttlMs: cookieTtlMs(session), wasLoaded: this.#loadedIds.get(session) === id };
    callbackify(() => this.#storage.set(id, session, options))(callback);
  }

  /**
   * Renews the TTL of an active session, and the expiry date of its stored cookie, unless that
   * would move them by less than 5% of the session's lifetime and less than 5 minutes.
   */
  touch(id: string, session: SessionData, callback: Callback = noop): void {
    callbackify(() => this.#renewIfNeeded(id, session))(callback);
  }

  destroy(id: string, callback: Callback = noop): void {
    callbackify(() => this.#storage.destroy(id))(callback);
  }

  /** Lists all sessions, each with its `id`. */
  all(callback: Callback<SessionData[]>): void {
    callbackify(() => this.#storage.all<SessionData>())(callback);
  }

  /** Counts all sessions. */
  length(callback: Callback<number>): void {
    callbackify(() => this.#storage.count())(callback);
  }

  /** Deletes all sessions. */
  clear(callback: Callback = noop): void {
    callbackify(() => this.#storage.clear())(callback);
  }

  async #load(id: string): Promise<SessionData | undefined> {
    const item = await this.#storage.get<SessionData>(id);

    this.#expiries.delete(id);
    if (item?.expiresAt !== undefined) {
      this.#expiries.set(id, item.expiresAt);
    }
    if (this.#expiries.size > MAX_REMEMBERED_EXPIRIES) {
      const [oldestId = ""] = this.#expiries.keys();
      this.#expiries.delete(oldestId);
    }
    return item?.value;
  }

  async #renewIfNeeded(id: string, session: SessionData): Promise<void> {
    const ttlMs = cookieTtlMs(session);
    if (this.#storage.needsRenewal(this.#expiries.get(id), ttlMs)) {
      const changes = { cookie: { expires: session.cookie.expires || undefined } };
      await this.#storage.renew(id, changes, ttlMs);
    }
  }
}

/** Returns the time until the session's cookie expires, or undefined if it has no expiry date. */
function cookieTtlMs({ cookie }: SessionData): number | undefined {
  return cookie?.expires ? new Date(cookie.expires).getTime() - Date.now() : undefined;
}

function noop(): void {}
