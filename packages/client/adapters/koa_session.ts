import { type SessionOptions, SessionStorage } from "./session_storage.ts";

/** The last argument of each store method. `ctx` is the Koa context of the request. */
export interface KoaStoreCall {
  ctx?: object;
  /** Unused. The types of koa-session 6 declare this field, but not `ctx`. */
  rolling?: boolean;
}

/** The external store interface of koa-session. */
export interface KoaStore {
  get(id: string, maxAge?: unknown, call?: KoaStoreCall): Promise<unknown>;
  /** `maxAge` is in milliseconds, or the string `"session"` for a browser-session cookie. */
  set(id: string, session: unknown, maxAge?: unknown, call?: KoaStoreCall): Promise<void>;
  destroy(id: string, call?: KoaStoreCall): Promise<void>;
}

/** The fields that koa-session adds to a session whose cookie has an expiry date. */
interface SessionLifetime {
  _expire?: number;
  _maxAge?: number;
}

/** A session as a request has loaded it. */
interface LoadedSession {
  id: string;
  /** Undefined once the request has saved a change. */
  content: string | undefined;
  expiresAt: number | undefined;
}

/**
 * Creates a store for [koa-session](https://github.com/koajs/session).
 *
 * @example
 * ```ts
 * app.use(createSession({ store: koaStore({ client: dnd }) }, app));
 * ```
 */
export function koaStore(options: SessionOptions): KoaStore {
  const storage = new SessionStorage(options);
  // koa-session calls `set` both to save changes and to renew an unchanged session. Its `changed`
  // flag cannot tell them apart, because it is also false for a forced save. The store therefore
  // remembers what each request has loaded, and compares the session with that.
  const loadedByRequest = new WeakMap<object, LoadedSession>();

  return {
    async get(id, _maxAge, { ctx = {} } = {}) {
      const item = await storage.get<SessionLifetime>(id);
      if (item?.value) {
        const expiresAt = item.value._expire ?? item.expiresAt;
        loadedByRequest.set(ctx, { id, content: contentOf(item.value), expiresAt });
      }
      return item?.value;
    },

    async set(id, session, maxAge, { ctx = {} } = {}) {
      const ttlMs = typeof maxAge === "number" ? maxAge : undefined;
      const loaded = loadedByRequest.get(ctx);
      if (loaded?.id !== id) {
        return storage.set(id, session, { ttlMs, wasLoaded: false });
      }
      if (loaded.content !== contentOf(session as object)) {
        loaded.content = undefined;
        return storage.set(id, session, { ttlMs, wasLoaded: true });
      }

      const { _expire, _maxAge } = session as SessionLifetime;
      if (storage.needsRenewal(loaded.expiresAt, _maxAge)) {
        await storage.renew(id, { _expire }, ttlMs);
      }
    },

    destroy(id, { ctx = {} } = {}) {
      loadedByRequest.delete(ctx);
      return storage.destroy(id);
    },
  };
}

/** Serializes a session without its expiry time. */
function contentOf(session: object): string {
  return JSON.stringify({ ...session, _expire: undefined });
}
