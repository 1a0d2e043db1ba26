import assert from "node:assert/strict";
import { setTimerSource, sleep } from "@dnd/async";
import FakeTimers from "@sinonjs/fake-timers";
import { expect } from "chai";
import { nodeResponse } from "../../_test_utils.ts";
import { createClient } from "../../create_client.ts";

describe("readiness", () => {
  it("reports a node that refuses every request as not ready", async () => {
    const problem = { status: 503, code: "not-ready", detail: "The node is still starting" };
    const fetch = () => Promise.resolve(nodeResponse(problem, { status: 503 }));
    await using client = createClient({ urls: ["http://node"], fetch });

    expect(await client.readiness()).to.deep.equal({ ready: false });
  });

  it("rejects with not-ready if the last response leaves no time for another poll", async () => {
    setTimerSource(globalThis);
    const clock = FakeTimers.install({ toFake: ["performance"] });
    const fetch = async () => {
      clock.tick(59_950 - clock.now);
      return nodeResponse({ ready: false }, { status: 503 });
    };
    await using client = createClient({ urls: ["http://node"], fetch });
    const ready = client.ready({ timeoutMs: 60_000 }).finally(() => clock.uninstall());

    await assert.rejects(ready, { code: "not-ready" });
    expect(clock.now).to.equal(59_950);
  });
});

describe("init", () => {
  const urls = ["http://first", "http://second"];

  for (const outcome of ["not-applied", "unknown"]) {
    it(`waits for the node's own timeout, and tries no other node (${outcome})`, async () => {
      let requestCount = 0;
      const fetch = async () => {
        requestCount++;
        await sleep(50);
        return nodeResponse({ code: "timeout", detail: "db3", outcome }, { status: 504 });
      };

      await using client = createClient({ urls, fetch });
      const init = client.init({ timeoutMs: 10 });

      await assert.rejects(init, { code: "timeout", message: "db3" });
      expect(requestCount).to.equal(1);
    });
  }

  it("tries no other node after a lost response", async () => {
    let requestCount = 0;
    const fetch = (url: string) => {
      requestCount += url.endsWith("/health") ? 0 : 1;
      return Promise.reject(new Error("Connection reset"));
    };

    await using client = createClient({ urls, fetch });
    await assert.rejects(client.init(), { outcome: "unknown" });
    expect(requestCount).to.equal(1);
  });
});

describe("leave", () => {
  it("outlasts the client's default timeout, but not its own", async () => {
    const fetch = async (_url: unknown, init?: RequestInit) => {
      await sleep(50, init?.signal ?? undefined);
      init?.signal?.throwIfAborted();
      return nodeResponse({ ok: true });
    };
    await using client = createClient({ urls: ["http://node"], fetch, timeoutMs: 10 });

    expect(await client.leave()).to.deep.equal({});
    await assert.rejects(client.leave({ timeoutMs: 10 }), { code: "timeout" });
  });
});
