import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { TEST_TIMEOUT_MS } from "@dnd/harness";
import { expect } from "chai";
import { RedisStore } from "connect-redis";
import express from "express";
import session from "express-session";
import type { Send } from "./checked_commands.ts";
import { Churn } from "./churn.ts";
import { MAX_AGE_MS, type Page, pageViews } from "./page_views.ts";

const VISIT: [Page | "login", string[]][] = [
  ["login", ["SET"]],
  ["read", ["GET", "EXPIRE"]],
  ["read", ["GET", "EXPIRE"]],
  ["change", ["GET", "SET"]],
  ["logout", ["GET", "DEL"]],
];

/** Returns connect-redis on a client that records its commands. */
function createRecordingStore() {
  const values = new Map<string, string>();
  const commands: string[] = [];
  function record(command: string, reply: unknown): Promise<unknown> {
    commands.push(command);
    return Promise.resolve(reply);
  }

  const client = {
    get: (key: string) => record("GET", values.get(key)),
    set: (key: string, value: string) => record("SET", values.set(key, value)),
    expire: (key: string) => record("EXPIRE", values.has(key)),
    del: ([key]: [string]) => record("DEL", values.delete(key)),
  };
  return { store: new RedisStore({ client }), commands };
}

describe("the commands of a visit", function () {
  this.timeout(TEST_TIMEOUT_MS);

  it("are what express-session sends through connect-redis", async () => {
    const { store, commands } = createRecordingStore();
    const options = { secret: "secret", resave: false, saveUninitialized: false };
    const app = express().use(session({ ...options, store, cookie: { maxAge: MAX_AGE_MS } }));
    app.get(["/login", "/change"], (request, response) => {
      Object.assign(request.session, { content: request.path });
      response.end();
    });
    app.get("/read", (_request, response) => response.end());
    app.get("/logout", (request, response) => request.session.destroy(() => response.end()));

    await using server = app.listen(0, "127.0.0.1");
    await once(server, "listening");
    const { port } = server.address() as AddressInfo;

    let cookie = "";
    for (const [page, expected] of VISIT) {
      const response = await fetch(`http://127.0.0.1:${port}/${page}`, { headers: { cookie } });
      await response.text();
      cookie = response.headers.get("set-cookie")?.split(";")[0] ?? cookie;
      expect(commands.splice(0), page).to.deep.equal(expected);
    }
  });

  it("are what a user of the benchmark sends", async () => {
    const pages = VISIT.slice(1).map(([page]) => page);
    const churn = new Churn({
      lives: [() => pageViews(() => pages.shift() as Page)],
      pickUser: () => 0,
    });
    const commands: string[] = [];
    let stored: unknown;
    const send: Send = async (command, _key, value) => {
      commands.push(command.toUpperCase());
      stored = command === "set" ? value : stored;
      return stored;
    };

    const expected = VISIT.flatMap(([, ofPage]) => ofPage);
    while (commands.length < expected.length) {
      await churn.step(send);
    }

    expect(commands).to.deep.equal(expected);
  });

  it("fail the benchmark if the session is lost", async () => {
    const churn = new Churn({ lives: [pageViews], pickUser: () => 0 });
    await churn.step(async () => "OK");

    const outcome = await churn.step(async () => null).catch(String);
    expect(outcome).to.include("missing or stale");
  });
});
