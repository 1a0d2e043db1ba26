import { callbackify } from "node:util";
import { type Callback, ExpressStore, type SessionData } from "./express_store.ts";
import { type SessionOptions, SessionStorage } from "./session_storage.ts";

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

  constructor(options: SessionOptions) {
    super();
    this.#storage = new SessionStorage(options);
  }

  get(id: string, callback: Callback<SessionData>): void {
    callbackify(() => this.#storage.get<SessionData>(id))(callback);
  }

  set(id: string, session: SessionData, callback: Callback = noop): void {
    callbackify(() => this.#storage.set(id, session, cookieTtlMs(session)))(callback);
  }

  /** Renews the TTL of an active session, and the expiry date of its stored cookie. */
  touch(id: string, session: SessionData, callback: Callback = noop): void {
    const changes = { cookie: { expires: session.cookie.expires || undefined } };

    // An error is ignored instead of failing the request, since the next request touches again.
    callbackify(() => this.#storage.renew(id, changes, cookieTtlMs(session)))(() => callback(null));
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
}

/** Returns the time until the session's cookie expires, or undefined if it has no expiry date. */
function cookieTtlMs({ cookie }: SessionData): number | undefined {
  return cookie?.expires ? new Date(cookie.expires).getTime() - Date.now() : undefined;
}

function noop(): void {}
