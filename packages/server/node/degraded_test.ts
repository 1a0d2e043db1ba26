import { rejects } from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { mock } from "node:test";
import type { DegradedAnswer, KeyValue, WireResult } from "@dnd/api";
import { createClient } from "@dnd/client";
import KeyvDnd from "@dnd/client/keyv";
import { DndRateLimitStore } from "@dnd/client/rate-limit";
import { expect } from "chai";
import { eventually, GENEROUS_TIMEOUT, TEST_TIMEOUT_MS } from "../_test_utils.ts";
import { runDnd } from "../cli/_test_utils.ts";
import type { NodeOptions } from "../options.ts";
import { createNode } from "./create_node.ts";
import type { DndNode } from "./dnd_node.ts";

const ORIGIN = "https://app.example";
const DEGRADABLE = { r: "prefer-quorum" } as const;
const NO_QUORUM = { code: "quorum-unavailable" };

/** Starts two members for a suite, and stops the second. `node` is the survivor. */
function useSurvivor(options: NodeOptions = {}): { node: DndNode } {
  const fixture = {} as { node: DndNode };
  let directory: string;

  before(async () => {
    directory = await mkdtemp(join(tmpdir(), "dnd-degraded-"));
    const start = (name: string, more: NodeOptions) =>
      createNode({ dataDir: join(directory, name), profile: "local", ...more });
    const node = await start("survivor", { http: {}, allowOrigin: [ORIGIN], ...options });
    fixture.node = node;
    await using peer = await start("peer", { seeds: [node.gossipAddress] });
    await peer.ready(GENEROUS_TIMEOUT);
    await eventually(async () => {
      const { members } = await node.ring();
      expect(members.map(({ inSync }) => inSync)).to.deep.equal([1024, 1024]);
    });
    expect(await node.put("k", 1, { w: "prefer-quorum" })).not.to.have.property("degraded");
  });
  after(async () => {
    await fixture.node.close();
    await rm(directory, { recursive: true, force: true });
  });
  return fixture;
}

/** Opens a watch. The returned function reads until a text or the end, and returns what was new. */
async function openWatch({ httpAddress }: DndNode, headers: Record<string, string>) {
  const signal = AbortSignal.timeout(TEST_TIMEOUT_MS);
  const { body } = await fetch(`http://${httpAddress}/watch`, { headers, signal });
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();

  return async (until?: string) => {
    let text = "";
    while (until === undefined || !text.includes(until)) {
      const chunk = await reader?.read();
      if (chunk?.value === undefined) {
        break;
      }
      text += chunk.value;
    }
    return text;
  };
}

describe("A node without a majority", function () {
  this.timeout(TEST_TIMEOUT_MS);
  const reported: DegradedAnswer[] = [];
  const onDegraded = (answer: DegradedAnswer) => reported.push(answer);
  const fixture = useSurvivor({ onDegraded });

  function send(method: string, path: string, body?: unknown): Promise<Response> {
    const headers = { Origin: ORIGIN, "Content-Type": "application/json" };
    const init = { method, headers, body: JSON.stringify(body) };
    return fetch(`http://${fixture.node.httpAddress}${path}`, init);
  }

  for (const [commandLine, exitCode, warnings] of [
    ["put k 1", 0, 1],
    ["get k --consistency prefer-quorum", 0, 1],
    ["get absent", 1, 1],
    ["del absent", 1, 1],
    ["ls", 0, 1],
    ["ls absent", 0, 1],
    ["get k --consistency one", 0, 0],
  ] as const) {
    it(`makes dnd ${commandLine} print ${warnings} warnings on standard error`, async () => {
      const result = await runDnd(...commandLine.split(" "), `--url=${fixture.node.httpAddress}`);

      expect(result.exitCode).to.equal(exitCode);
      expect(result.stderr.match(/Warning: .* degraded/g) ?? []).to.have.length(warnings);
      expect(result.stdout).not.to.include("degraded");
    });
  }

  for (const [method, path, status, mark] of [
    ["PUT", "/kv/k", 200, "true"],
    ["GET", "/kv/k", 200, "true"],
    ["HEAD", "/kv/k", 200, "true"],
    ["GET", "/kv/absent", 404, "true"],
    ["DELETE", "/kv/absent", 204, "true"],
    ["GET", "/kv", 200, "true"],
    ["PUT", "/kv/k?w=prefer-quorum", 200, "true"],
    ["PUT", "/kv/k?w=one", 200, null],
    ["GET", "/kv/k?r=one", 200, null],
    ["GET", "/kv/k?r=quorum", 503, null],
    ["PATCH", "/kv/k", 503, null],
    ["DELETE", "/kv?prefix=k", 503, null],
    ["GET", "/export?r=prefer-quorum", 503, null],
  ] as const) {
    it(`answers ${method} ${path} with ${status}, and Dnd-Degraded: ${mark}`, async () => {
      const response = await send(method, path, method.startsWith("P") ? 1 : undefined);

      expect([response.status, response.headers.get("Dnd-Degraded")]).to.deep.equal([status, mark]);
      expect(response.headers.get("Access-Control-Expose-Headers")).to.include("Dnd-Degraded");
    });
  }

  it("makes an EventSource reconnect without a loss, and tells other watchers", async () => {
    const { node } = fixture;
    const accept = "text/event-stream";
    const readEventSource = await openWatch(node, { accept });
    const readCurl = await openWatch(node, {});

    const [, id = ""] = /event: cut-off\nid: (.*)\ndata/.exec(await readEventSource()) ?? [];
    expect(id).to.match(/-cut-off-1$/);
    expect(await readCurl("event: cut-off")).to.include("event: cut-off");
    await node.delete("watched", { w: "one" });

    const readResumed = await openWatch(node, { accept, "last-event-id": id });
    expect(await readResumed("watched"))
      .to.include("event: delete")
      .and.not.include("reset");
    expect(await readCurl("watched")).to.include("event: delete");
  });

  it("lets no cache keep a degraded answer, also after a revalidation", async () => {
    const url = `http://${fixture.node.httpAddress}/kv/k`;
    const whole = await fetch(`${url}?r=one`);
    const headers = { "If-None-Match": whole.headers.get("ETag") ?? "" };
    const responses = [whole, await fetch(url), await fetch(url, { headers })];

    expect(
      responses.map(({ status, headers }) => `${status} ${headers.get("Cache-Control")}`),
    ).to.deep.equal(["200 no-cache", "200 no-store", "304 no-store"]);
  });

  async function assertReportsEachAnswer(dnd: KeyValue): Promise<void> {
    reported.length = 0;
    await dnd.put("r", 1);
    await dnd.get("r", DEGRADABLE);
    await dnd.entry("absent");
    await Promise.all([dnd.get("r", DEGRADABLE), dnd.get("absent", DEGRADABLE)]);
    await dnd.batch([
      { op: "get", key: "absent" },
      { op: "delete", key: "r" },
    ]);
    await dnd.list();
    for await (const { key } of dnd.entries({ prefix: "absent", ...DEGRADABLE })) {
      expect.fail(`Listed ${key}`);
    }
    for await (const { type } of dnd.watch({ prefix: "absent", initial: true })) {
      if (type === "synced") {
        break;
      }
    }
    await dnd.get("k", { r: "one" });
    await rejects(dnd.get("k", { r: "quorum" }), NO_QUORUM);

    expect(reported.map((answer) => Object.values(answer).join(" "))).to.have.members([
      ...["put r", "get r", "get absent", "get r", "get absent", "get absent", "delete r"],
      ...["list", "list", "watch"],
    ]);
  }

  it("calls onDegraded once for each answer to an embedded caller", () =>
    assertReportsEachAnswer(fixture.node));

  it("makes a client call onDegraded once for each answer", async () => {
    await using client = createClient({ urls: [`http://${fixture.node.httpAddress}`], onDegraded });
    await assertReportsEachAnswer(client);
  });

  it("refuses an answer whose result could not say that it is degraded", async () => {
    await using client = createClient({ urls: [`http://${fixture.node.httpAddress}`], onDegraded });
    const refusal = { ...NO_QUORUM, message: /prefer-quorum/ };

    for (const dnd of [client, fixture.node]) {
      await rejects(dnd.get("k"), refusal);
      await Promise.all(["k", "absent"].map((key) => rejects(dnd.get(key), refusal)));
      await rejects(dnd.entries({ prefix: "absent" }).next(), refusal);

      expect(
        await Array.fromAsync(dnd.entries({ prefix: "k" }), (item) => item.degraded),
      ).to.include(true);
    }
  });

  it("gives that answer to a client that has named a level, and to a cache", async () => {
    const urls = [`http://${fixture.node.httpAddress}`];
    await using client = createClient({ urls, onDegraded, consistency: "prefer-quorum" });
    const cache = new KeyvDnd(fixture.node);

    expect(await client.get("k")).to.equal(1);
    expect(await Array.fromAsync(cache.iterator())).to.deep.equal([]);
    await cache.set("a", "A");
    expect(await cache.get("a")).to.equal("A");
  });

  it("gives a client at quorum no initial keys of a watch", async () => {
    const urls = [`http://${fixture.node.httpAddress}`];
    await using client = createClient({ urls, consistency: "quorum" });

    await rejects(client.watch({ initial: true, values: true }).next(), NO_QUORUM);
  });

  it("does not let a rate limiter reset a key, at any level", async () => {
    const warn = mock.method(console, "warn", () => {});
    using _restore = { [Symbol.dispose]: () => warn.mock.restore() };

    for (const consistency of [undefined, "one", "prefer-quorum"] as const) {
      const store = new DndRateLimitStore({ client: fixture.node, consistency });
      await rejects(store.resetKey("k"), NO_QUORUM);
      await rejects(store.resetAll(), NO_QUORUM);
    }
  });

  it("marks each degraded result of a batch", async () => {
    const ops = [
      { op: "put", key: "a", value: 1 },
      { op: "put", key: "k", value: 1, timestamp: (Date.now() - 60_000) * 1000 },
      { op: "get", key: "absent" },
      { op: "increment", key: "counter" },
    ];
    const response = await send("POST", "/batch", { ops });
    const { results } = (await response.json()) as { results: WireResult[] };

    expect(results.map(({ code, degraded }) => [code, degraded])).to.deep.equal([
      [undefined, true],
      ["superseded", true],
      ["not-found", true],
      ["quorum-unavailable", undefined],
    ]);
  });

  it("marks the results of an embedded caller", async () => {
    const { node } = fixture;
    const results = [
      await node.put("b", 1),
      await node.entry("b"),
      await node.list(),
      ...(await node.batch([{ op: "get", key: "b" }])),
      await node.delete("b"),
    ];

    expect(results.map((result) => result?.degraded)).to.deep.equal(results.map(() => true));
  });

  it("does not pass a value that may be stale to update()", async () => {
    const updater = () => expect.fail("The function was called");
    await rejects(fixture.node.update("k", updater), NO_QUORUM);
  });

  it("counts its degraded requests in the metrics and the status", async () => {
    const { node } = fixture;
    await node.entry("k");
    const own = (await node.ring()).members.find(({ id }) => id === node.id);

    expect(await node.metrics()).to.match(/^dnd_degraded_requests_total{operation="read"} [1-9]/m);
    expect(own?.degraded?.count).to.be.above(0);
  });
});

describe("A node without a majority, whose default level is quorum", function () {
  this.timeout(TEST_TIMEOUT_MS);
  const fixture = useSurvivor({ consistency: "quorum", onDegraded: () => {} });

  it("degrades only the requests that ask for prefer-quorum", async () => {
    const { node } = fixture;
    await rejects(node.get("k"), NO_QUORUM);
    await rejects(node.put("k", 2), NO_QUORUM);
    await rejects(node.list(), NO_QUORUM);

    expect(await node.entry("k", { r: "prefer-quorum" })).to.include({ value: 1, degraded: true });
  });
});

describe("A node without a majority, which was given the level prefer-quorum", function () {
  this.timeout(TEST_TIMEOUT_MS);
  const fixture = useSurvivor({ consistency: "prefer-quorum", onDegraded: () => {} });

  it("returns a degraded value from get()", async () => {
    expect(await fixture.node.get("k")).to.equal(1);
  });
});
