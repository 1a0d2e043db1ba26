import { type KoaStore, koaStore } from "@dnd/client/session";
import { expect } from "chai";
import Koa from "koa";
import { createSession, type CreateSessionOptions } from "koa-session";
import { serveApp, type TestApp, useNode } from "./_test_utils.ts";

const USER = "Jack";

interface SessionContext {
  session: { user?: string; regenerate?(): Promise<void> } | null;
}

describe("koaStore()", () => {
  const fixture = useNode();

  /** Serves `/login` and `/logout`. Every response contains the name of the current user. */
  function startApp(options: CreateSessionOptions = {}): Promise<TestApp> {
    const app = new Koa<Koa.DefaultState, SessionContext>();
    app.keys = ["secret"];
    app.use(createSession({ store: koaStore({ client: fixture.client }), ...options }, app));
    app.use(async (context) => {
      if (context.path === "/login") {
        context.session = { user: USER };
      } else if (context.path === "/logout") {
        context.session = null;
      } else if (context.path === "/regenerate") {
        await context.session?.regenerate?.();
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

  it("renews a rolling session", async () => {
    using app = await startApp({ rolling: true, maxAge: 60_000 });
    const { cookie } = await app.get("/login");
    const [before] = await storedSessions();

    await app.get("/", cookie);

    const [after] = await storedSessions();
    expect(after?.version).not.to.equal(before?.version);
    expect(after?.expiresAt).to.be.at.least(Number(before?.expiresAt));
  });

  it("invalidates the old id of a regenerated session", async () => {
    using app = await startApp({ prefix: "app:" });
    const { cookie: oldCookie } = await app.get("/login");

    const { cookie } = await app.get("/regenerate", oldCookie);

    expect((await app.get("/", oldCookie)).body).to.equal("");
    expect((await app.get("/", cookie)).body).to.equal(USER);
  });

  it("accepts an external key that exceeds the size limit of keys", async () => {
    const token = "t".repeat(2000);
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

      expect(fixture.requests).to.deep.equal([
        `PUT /kv/session/id?ttl=60s&w=${level}&timeout=9s`,
        `GET /kv/session/id?r=${level}&timeout=9s`,
        `DELETE /kv/session/id?w=${level}&timeout=9s`,
      ]);
    });
  }
});
