import { rejects } from "node:assert/strict";
import { type KoaStore, koaStore } from "@dnd/client/session";
import { expect } from "chai";
import Koa from "koa";
import { createSession, type CreateSessionOptions } from "koa-session";
import {
  expireSessions,
  requireOtherHost,
  serveApp,
  type TestApp,
  useNode,
} from "./_test_utils.ts";

const USER = "Jack";
const HOUR_MS = 3_600_000;
const ENDED = { code: "not-found", message: /has expired or was destroyed/ };
const SERVER_ERROR = "Internal Server Error";

interface SessionContext {
  session: { user?: string; regenerate?(): Promise<void>; save?(): void } | null;
}

describe("koaStore() with Koa 4 and koa-session 7", () => {
  testKoaStore(() => ({ Koa, createSession }));
});

describe("koaStore() with Koa 3 and koa-session 7", () => {
  testKoaStore(() => ({ Koa: requireOtherHost("koa-3"), createSession }));
});

describe("koaStore() with Koa 2 and koa-session 6", () => {
  testKoaStore(() => ({
    Koa: requireOtherHost("koa"),
    createSession: requireOtherHost("koa-session"),
  }));
});

function testKoaStore(loadHost: () => { Koa: typeof Koa; createSession: typeof createSession }) {
  const fixture = useNode();
  let host: ReturnType<typeof loadHost>;

  before(() => {
    host = loadHost();
  });

  /** Serves `/login` and `/logout`. Every response contains the name of the current user. */
  function startApp(options: CreateSessionOptions = {}): Promise<TestApp> {
    const app = new host.Koa<Koa.DefaultState, SessionContext>();
    app.keys = ["secret"];
    app.silent = true;
    app.use(host.createSession({ store: koaStore({ client: fixture.client }), ...options }, app));
    app.use(async (context) => {
      if ("expire" in context.query) {
        await expireSessions(fixture.client);
      }
      if ("logout" in context.query) {
        await fetch(`http://${context.host}/logout`, {
          headers: { cookie: context.get("cookie") },
        });
      }
      if (context.path === "/login") {
        context.session = { user: USER };
      } else if (context.path === "/logout") {
        context.session = null;
      } else if (context.path === "/regenerate") {
        await context.session?.regenerate?.();
      } else if (context.path === "/rename" && context.session !== null) {
        context.session.user = "Jill";
        context.session.save?.();
      } else if (context.path === "/concurrent-logout") {
        await fixture.client.deletePrefix("session/");
      } else if (context.path === "/change-after-logout" && context.session !== null) {
        await fixture.client.deletePrefix("session/");
        context.session.user = "Jill";
      }
      context.body = context.session?.user ?? "";
    });

    const handleRequest = app.callback();
    return serveApp((request, response) => void handleRequest(request, response));
  }

  it("shares a login between servers", async () => {
    using first = await startApp();
    using second = await startApp();

    const { cookie } = await first.get("/login");

    expect((await second.get("/", cookie)).body).to.equal(USER);
  });

  it("shares a logout between servers", async () => {
    using first = await startApp();
    using second = await startApp();
    const { cookie } = await first.get("/login");

    await second.get("/logout", cookie);

    expect((await first.get("/", cookie)).body).to.equal("");
  });

  async function storedSessions() {
    return (await fixture.client.list({ prefix: "session/" })).items;
  }

  it("applies the default TTL to a session whose cookie ends with the browser", async () => {
    const store = koaStore({ client: fixture.client, ttlMs: 90_000 });
    using app = await startApp({ store, maxAge: "session" });

    const { cookie } = await app.get("/login");

    expect(fixture.requests[0]).to.include("?ttl=90s");
    expect((await app.get("/", cookie)).body).to.equal(USER);
  });

  /** Makes the stored session look as if it had been saved earlier. */
  async function setRemainingLifetime(ttlMs: number): Promise<void> {
    const [session] = await storedSessions();
    await fixture.client.patch(String(session?.key), { _expire: Date.now() + ttlMs }, { ttlMs });
  }

  it("renews a rolling session only once 5% of its lifetime has passed", async () => {
    using app = await startApp({ rolling: true, maxAge: HOUR_MS });
    const { cookie } = await app.get("/login");

    async function requestsOfTwoViews(remainingMs: number): Promise<string[]> {
      await setRemainingLifetime(remainingMs);
      fixture.requests = [];
      await app.get("/", cookie);
      await app.get("/", cookie);
      return fixture.requests.map((request) => request.replace(/ .*/, ""));
    }

    expect(await requestsOfTwoViews(0.97 * HOUR_MS)).to.deep.equal(["GET", "GET"]);
    expect(await requestsOfTwoViews(0.94 * HOUR_MS)).to.deep.equal(["GET", "PATCH", "GET"]);
    expect((await storedSessions())[0]?.expiresAt).to.be.above(Date.now() + 0.95 * HOUR_MS);
  });

  it("does not undo a concurrent logout by renewing a rolling session", async () => {
    using app = await startApp({ rolling: true, maxAge: HOUR_MS });
    const { cookie } = await app.get("/login");
    await setRemainingLifetime(HOUR_MS / 2);

    expect((await app.get("/concurrent-logout", cookie)).body).to.equal(USER);

    expect(await storedSessions()).to.deep.equal([]);
  });

  it("does not undo a logout by saving the change of a slower request", async () => {
    using app = await startApp();
    const { cookie } = await app.get("/login");

    expect((await app.get("/change-after-logout", cookie)).body).to.equal(SERVER_ERROR);

    expect(await storedSessions()).to.deep.equal([]);
  });

  for (const maxAge of [HOUR_MS, "session"] as const) {
    it(`refuses to save a session that expires during its request, with maxAge ${maxAge}`, async () => {
      using app = await startApp({ maxAge });
      const { cookie } = await app.get("/login");

      expect((await app.get("/rename?expire", cookie)).body).to.equal(SERVER_ERROR);

      expect(await storedSessions()).to.deep.equal([]);
    });
  }

  it("does not undo a logout that no longer found the session", async () => {
    using app = await startApp();
    const { cookie } = await app.get("/login");

    await app.get("/rename?expire&logout", cookie);

    expect((await app.get("/", cookie)).body).to.equal("");
  });

  it("does not undo a logout that found the key of a session that had just expired", async () => {
    using app = await startApp({ maxAge: HOUR_MS });
    const { cookie } = await app.get("/login");
    const store = koaStore({ client: fixture.client });
    const [{ key = "" } = {}] = (await fixture.client.list({ prefix: "session/" })).items;
    const [id, slowCall] = [key.slice("session/".length), { ctx: {} }];
    await store.get(id, HOUR_MS, slowCall);
    await fixture.client.patch(key, { _expire: 1 });

    await app.get("/logout", cookie);

    await rejects(store.set(id, { user: "Jill" }, HOUR_MS, slowCall), ENDED);
  });

  it("keeps the session of a request that reads and ends another one", async () => {
    const store = koaStore({ client: fixture.client });
    const call = { ctx: {} };
    await store.set("admin", { user: USER }, HOUR_MS);
    await store.set("other", { user: "Jill" }, HOUR_MS);

    await store.get("admin", HOUR_MS, call);
    await store.destroy("other", call);
    await store.get("other", HOUR_MS, call);
    expect(await store.get("admin")).to.deep.equal({ user: USER });

    // The request still must not undo its own user's logout.
    await store.destroy("admin");
    await rejects(store.set("admin", { user: USER, visits: 1 }, HOUR_MS, call), ENDED);
    expect(await storedSessions()).to.deep.equal([]);
  });

  it("does not undo a logout by saving a new session for the second time", async () => {
    const store = koaStore({ client: fixture.client });
    const call = { ctx: {} };
    await store.set("id", { user: USER }, HOUR_MS, call);

    await store.destroy("id");
    await rejects(store.set("id", { user: USER, visits: 1 }, HOUR_MS, call), ENDED);

    expect(await storedSessions()).to.deep.equal([]);
  });

  it("does not renew a rolling session that expires during its request", async () => {
    using app = await startApp({ rolling: true, maxAge: HOUR_MS });
    const { cookie } = await app.get("/login");
    await setRemainingLifetime(HOUR_MS / 2);

    expect((await app.get("/?expire", cookie)).body).to.equal(USER);

    expect(await storedSessions()).to.deep.equal([]);
  });

  it("stores a session whose cookie lasts until 9999", async () => {
    using app = await startApp({ maxAge: Date.UTC(9999, 0) - Date.now() });

    const { cookie } = await app.get("/login");

    expect((await app.get("/", cookie)).body).to.equal(USER);
  });

  it("stores a change that the application saves explicitly", async () => {
    using app = await startApp({ rolling: true, maxAge: HOUR_MS });
    const { cookie } = await app.get("/login");

    await app.get("/rename", cookie);

    expect((await app.get("/", cookie)).body).to.equal("Jill");
  });

  it("invalidates the old id of a regenerated session", async () => {
    using app = await startApp({ prefix: "app:" });
    const { cookie: oldCookie } = await app.get("/login");

    const { cookie } = await app.get("/regenerate", oldCookie);

    expect((await app.get("/", oldCookie)).body).to.equal("");
    expect((await app.get("/", cookie)).body).to.equal(USER);
  });

  it("accepts an external key that exceeds the size limit of keys", async () => {
    const token = "t".repeat(3000);
    const externalKey = { get: () => token, set: () => undefined };
    using app = await startApp({ externalKey, genid: () => token });

    await app.get("/login");

    expect((await app.get("/")).body).to.equal(USER);
  });

  it("can back a ContextStore", async () => {
    class TenantStore {
      readonly #store: KoaStore;

      constructor({ hostname }: Koa.Context) {
        this.#store = koaStore({ client: fixture.client, prefix: `session/${hostname}/` });
      }
      get(id: string) {
        return this.#store.get(id);
      }
      set(id: string, session: unknown, maxAge: unknown) {
        return this.#store.set(id, session, maxAge);
      }
      destroy(id: string) {
        return this.#store.destroy(id);
      }
    }
    using app = await startApp({ ContextStore: TenantStore });

    const { cookie } = await app.get("/login");

    expect((await app.get("/", cookie)).body).to.equal(USER);
    expect((await storedSessions())[0]?.key).to.include("session/127.0.0.1/");
  });

  for (const [consistency, level] of [
    [undefined, "quorum"],
    ["all", "all"],
  ] as const) {
    it(`reads and writes at ${level} if the consistency option is ${consistency}`, async () => {
      const store = koaStore({ client: fixture.client, consistency });

      await store.set("id", { user: USER }, 60_000);
      await store.get("id");
      await store.destroy("id");

      const withoutTags = (request: string) => request.replace(/timestamp=\d+&|&attempt=1/g, "");
      expect(fixture.requests.map(withoutTags)).to.deep.equal([
        `PUT /kv/session/id?ttl=60s&w=${level}&timeout=9s`,
        `GET /kv/session/id?r=${level}&timeout=9s`,
        `DELETE /kv/session/id?w=${level}&timeout=9s`,
      ]);
    });
  }
}
