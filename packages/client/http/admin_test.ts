import assert from "node:assert/strict";
import { sleep } from "@dnd/async";
import FakeTimers from "@sinonjs/fake-timers";
import { expect } from "chai";
import { createClient } from "../create_client.ts";

describe("readiness", () => {
  it("reports a node that refuses every request as not ready", async () => {
    const problem = { status: 503, code: "not-ready", detail: "The node is still starting" };
    const fetch = () => Promise.resolve(Response.json(problem, { status: 503 }));
    const client = createClient({ urls: ["http://node"], fetch });

    expect(await client.readiness()).to.deep.equal({ ready: false });
  });

  it("rejects with not-ready if the last response leaves no time for another poll", async () => {
    const clock = FakeTimers.install({ toFake: ["performance"] });
    const fetch = async () => {
      clock.tick(59_950);
      return Response.json({ ready: false }, { status: 503 });
    };
    const client = createClient({ urls: ["http://node"], fetch });
    const ready = client.ready({ timeoutMs: 60_000 }).finally(() => clock.uninstall());

    await assert.rejects(ready, { code: "not-ready" });
    expect(clock.now).to.equal(59_950);
  });
});

describe("leave", () => {
  it("outlasts the client's default timeout, but not its own", async () => {
    const fetch = async (_url: unknown, init?: RequestInit) => {
      await sleep(50);
      init?.signal?.throwIfAborted();
      return Response.json({ ok: true });
    };
    const client = createClient({ urls: ["http://node"], fetch, timeoutMs: 10 });

    expect(await client.leave()).to.deep.equal({});
    await assert.rejects(client.leave({ timeoutMs: 10 }), { code: "timeout" });
  });
});
