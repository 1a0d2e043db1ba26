import { type SessionOptions, SessionStorage } from "./session_storage.ts";
import { MAX_TTL_MS } from "./ttl.ts";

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
  // If a request's session has expired, koa-session gives it a new id. A logout must also end the
  // old one, which a slower request would otherwise save again.
  const requestedIds = new WeakMap<object, string>();

  return {
    async get(id, _maxAge, { ctx = {} } = {}) {
      requestedIds.set(ctx, id);
      const item = await storage.get<SessionLifetime>(id);
      if (!item?.value) {
        return undefined;
      }

      // koa-session compares `_expire` with the clock of this server.
      const session = item.value;
      if (typeof session._expire === "number") {
        session._expire = storage.toLocalTime(session._expire);
      }
      const expiresAt = session._expire ?? item.expiresAt;
      loadedByRequest.set(ctx, { id, content: contentOf(session), expiresAt });
      return session;
    },

    async set(id, data, maxAge, { ctx = {} } = {}) {
      const session: SessionLifetime = { ...(data as object) };
      if (typeof session._expire === "number") {
        session._expire = await storage.toClusterTime(id, session._expire);
      }

      const ttlMs = typeof maxAge === "number" ? maxAge : undefined;
      const loaded = loadedByRequest.get(ctx);
      if (loaded?.id !== id) {
        return storage.set(id, session, { ttlMs, wasLoaded: false });
      }
      if (loaded.content !== contentOf(session)) {
        loaded.content = undefined;
        return storage.set(id, session, { ttlMs, wasLoaded: true });
      }

      const { _expire, _maxAge } = session;
      // `_expire` can be further off than any TTL.
      const lifetimeEnd = loaded.expiresAt && Math.min(loaded.expiresAt, Date.now() + MAX_TTL_MS);
      if (storage.needsRenewal(lifetimeEnd, _maxAge)) {
        await storage.renew(id, session, { changes: { _expire }, ttlMs, wasLoaded: true });
      }
    },

    async destroy(id, { ctx = {} } = {}) {
      const ids = new Set([id, requestedIds.get(ctx) ?? id]);
      loadedByRequest.delete(ctx);
      await Promise.all([...ids].map((each) => storage.destroy(each)));
    },
  };
}

/** Serializes a session without its expiry time. */
function contentOf(session: object): string {
  return JSON.stringify({ ...session, _expire: undefined });
}
