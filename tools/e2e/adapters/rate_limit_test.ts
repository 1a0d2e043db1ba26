import { once } from "node:events";
import type { Server } from "node:http";
import type { AddressInfo } from "node:net";
import { mock } from "node:test";
import { createClient } from "@dnd/client";
import { DndRateLimitStore } from "@dnd/client/rate-limit";
import { eventually, TEST_TIMEOUT_MS } from "@dnd/harness";
import { createTestCluster, type TestCluster } from "@dnd/server/testing";
import { expect } from "chai";
import express from "express";
import { rateLimit } from "express-rate-limit";
import { requireOtherHost } from "./_test_utils.ts";

const LIMIT = 10;
const WINDOW_MS = 600_000;

describe("express-rate-limit 8 on Express 5, sharing a limit with version 7 on Express 4", function () {
  this.timeout(TEST_TIMEOUT_MS);
  const stores: DndRateLimitStore[] = [];
  const servers: Server[] = [];
  let cluster: TestCluster;

  before(async () => {
    cluster = await createTestCluster({ nodes: 2, profile: "wan" });

    const current = { express, rateLimit };
    const previous: typeof current = {
      express: requireOtherHost("express"),
      rateLimit: requireOtherHost("express-rate-limit"),
    };

    for (const [index, client] of cluster.nodes.entries()) {
      const host = index === 0 ? current : previous;
      const store = new DndRateLimitStore({ client, consistency: "quorum" });
      const limiter = host.rateLimit({
        store,
        limit: LIMIT,
        windowMs: WINDOW_MS,
        keyGenerator: ({ path }) => path,
        skipSuccessfulRequests: true,
        requestWasSuccessful: ({ path }) => path === "/free",
      });
      const app = host.express().use(limiter, (_request, response) => response.end());
      const server = app.listen(0, "127.0.0.1");
      await once(server, "listening");
      stores.push(store);
      servers.push(server);
    }
  });

  after(async () => {
    for (const server of servers) {
      server.close().closeAllConnections();
    }
    await cluster.close();
  });

  /** Sends concurrent requests to the servers in turn, and counts those that are allowed. */
  async function countAllowed(path: string, count: number): Promise<number> {
    const requests = Array.from({ length: count }, (_, index) => {
      const { port } = servers[index % servers.length]?.address() as AddressInfo;
      return fetch(`http://127.0.0.1:${port}${path}`, { method: "HEAD" });
    });
    return (await Promise.all(requests)).filter(({ ok }) => ok).length;
  }

  it("shares one limit and one window", async () => {
    expect(await countAllowed("/shared", 3 * LIMIT)).to.equal(LIMIT);

    const [first, second] = await Promise.all(stores.map((store) => store.get("/shared")));
    expect(first)
      .to.deep.equal(second)
      .and.include({ totalHits: 3 * LIMIT });
    expect(first?.resetTime).to.be.within(new Date(), new Date(Date.now() + WINDOW_MS + 1));
  });

  it("takes back hits, but never gives credit", async () => {
    await countAllowed("/refund", 1);

    await Promise.all(stores.map((store) => store.decrement("/refund")));
    await stores[0]?.decrement("/unknown");

    expect(await countAllowed("/refund", 2 * LIMIT)).to.equal(LIMIT);
    expect(await stores[1]?.get("/unknown")).to.equal(undefined);
  });

  it("does not count requests that the limiter skips", async () => {
    await countAllowed("/free", 2);

    await eventually(async () =>
      expect(await stores[0]?.get("/free")).to.include({ totalHits: 0 }),
    );
  });

  it("limits a client whose key exceeds the size limit of keys", async () => {
    expect(await countAllowed(`/${"k".repeat(3000)}`, LIMIT + 1)).to.equal(LIMIT);
  });

  it("resets one client or all", async () => {
    await Promise.all([countAllowed("/a", LIMIT), countAllowed("/b", LIMIT)]);

    await stores[0]?.resetKey("/a");
    expect([await countAllowed("/a", 2), await countAllowed("/b", 2)]).to.deep.equal([2, 0]);

    await stores[1]?.resetAll();
    expect(await countAllowed("/b", 2)).to.equal(2);
  });

  it("does not reject a decrement, which version 7 would leave unhandled", async () => {
    const client = createClient({ urls: ["http://127.0.0.1:1"] });
    await client.close();
    const store = new DndRateLimitStore({ client });
    const warn = mock.method(console, "warn", () => {});

    await store.decrement("a").finally(() => warn.mock.restore());

    expect(warn.mock.calls[0]?.arguments[0]).to.include("the client is closed");
  });

  it("reports a failed reset to a caller that waits, and survives one that does not", async () => {
    const client = createClient({ urls: ["http://127.0.0.1:1"] });
    await client.close();
    const store = new DndRateLimitStore({ client });
    const warn = mock.method(console, "warn", () => {});

    void store.resetKey("a");
    const error = await store.resetKey("b").catch((reason: unknown) => reason);
    warn.mock.restore();

    expect(error).to.include({ code: "closed" });
    expect(warn.mock.callCount()).to.equal(2);
  });

  it("accepts a window that never ends", async () => {
    const store = new DndRateLimitStore({ client: cluster.nodes[0] ?? expect.fail() });
    store.init({ windowMs: Infinity });

    await store.increment("forever");

    expect(await store.increment("forever")).to.include({ totalHits: 2 });
  });

  it("starts a new window when the last one has ended", async () => {
    const [client] = cluster.nodes;
    const store = new DndRateLimitStore({ client: client ?? expect.fail(), prefix: "short/" });
    store.init({ windowMs: 20 });

    await store.increment("a");
    await eventually(async () => expect(await store.get("a")).to.equal(undefined));

    expect(await store.increment("a")).to.include({ totalHits: 1 });
  });
});
