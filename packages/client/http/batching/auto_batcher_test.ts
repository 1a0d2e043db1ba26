import type { IncomingMessage, ServerResponse } from "node:http";
import { json } from "node:stream/consumers";
import { setImmediate } from "node:timers/promises";
import { DEADLINE_GRACE_MS, parseDuration, type WireOperation, type WireResult } from "@dnd/api";
import { expect } from "chai";
import {
  rejectionOf,
  ScriptedNode,
  sendJson,
  sendProblem,
  useScriptedNode,
} from "../../_test_utils.ts";
import { createClient } from "../../create_client.ts";

const WRITTEN: WireResult = { status: 200, etag: '"1"' };

interface ReceivedBatch {
  keys: string[];
  headers: IncomingMessage["headers"];
  response: ServerResponse;

  /** Gives every operation the same result, and ends the response. */
  answerAll(result: WireResult): void;
}

/** Resolves with the next batch that a node receives. */
async function nextBatch(node: ScriptedNode): Promise<ReceivedBatch> {
  const [request, response] = await new Promise<[IncomingMessage, ServerResponse]>((resolve) => {
    node.respond((...exchange) => resolve(exchange), { method: "POST" });
  });
  const { ops } = (await json(request)) as { ops: WireOperation[] };

  response.setHeader("x-request-id", "r1");
  return {
    keys: ops.map(({ key }) => key),
    headers: request.headers,
    response,
    answerAll: (result) => sendJson(response, { results: ops.map(() => result) }),
  };
}

/** Lists the requests without the timeouts of batches, which depend on the time. */
function requestsOf(node: ScriptedNode): string[] {
  return node.requests.map((request) => request.replace(/(batch)\?timeout=\w+/, "$1"));
}

describe("AutoBatcher", () => {
  const fixture = useScriptedNode();

  it("sends the calls of one turn in one request", async () => {
    const { node, client } = fixture;
    const calls = Promise.all([client.put("a", 1), client.delete("b"), client.put("a", 2)]);

    const batch = await nextBatch(node);
    batch.answerAll(WRITTEN);
    await calls;

    expect(batch.keys).to.deep.equal(["a", "a", "b"]);
    expect(requestsOf(node)).to.deep.equal(["POST /batch"]);
  });

  for (const [method, operation] of [
    ["transaction", { op: "increment", key: "a" }],
    ["batch", { op: "put", key: "a", value: 1 }],
  ] as const) {
    it(`overlaps each ${method}() with ${operation.op}s of one key, but no other call`, async () => {
      const { node, client } = fixture;
      const responses: ServerResponse[] = [];
      const arrived = Promise.withResolvers<void>();
      const hold = (_request: unknown, response: ServerResponse) =>
        void (responses.push(response) === 2 && arrived.resolve());
      node.respond(hold, { method: "POST" });
      const calls = [client[method]([operation]), client[method]([operation])];
      await arrived.promise;

      const late = await Promise.all([
        rejectionOf(client.transaction([{ op: "delete", key: "a" }], { timeoutMs: 50 })),
        rejectionOf(client.batch([{ op: "get", key: "a" }], { timeoutMs: 50 })),
        rejectionOf(client.put("a", 2, { timeoutMs: 50 })),
      ]);
      responses.forEach((response) => sendJson(response, { results: [{ ...WRITTEN, value: 1 }] }));
      await Promise.all(calls);

      expect(late.map(({ code }) => code)).to.deep.equal(["timeout", "timeout", "timeout"]);
      expect(late[0]).to.include({ outcome: "not-applied" });
      expect(node.requests).to.have.length(2);
    });
  }

  it("sends a call alone if its level, timeout or size sets it apart", async () => {
    const { node, client } = fixture;

    await Promise.all([
      client.put("plain", 1),
      client.put("level", 1, { w: "all" }),
      client.put("timeout", 1, { timeoutMs: 20_000 }),
      client.put("large", "x".repeat(100_000)),
    ]);

    expect(requestsOf(node)).to.have.members([
      "PUT /kv/plain?timeout=9s",
      "PUT /kv/level?w=all&timeout=9s",
      "PUT /kv/timeout?timeout=18s",
      "PUT /kv/large?timeout=9s",
    ]);
  });

  it("aborts only the call whose signal has aborted", async () => {
    const { node, client } = fixture;
    const [early, late] = [new AbortController(), new AbortController()];
    const unsent = rejectionOf(client.put("a", 1, { signal: early.signal }));
    const sent = rejectionOf(client.put("b", 1, { signal: late.signal }));
    const other = client.put("c", 1);
    early.abort();

    const batch = await nextBatch(node);
    late.abort();
    expect(await sent).to.equal(late.signal.reason);
    batch.answerAll(WRITTEN);

    expect(await unsent).to.equal(early.signal.reason);
    expect(await other).to.include({ version: "1" });
    expect(batch.keys).to.deep.equal(["b", "c"]);
  });

  for (const autoBatch of [true, false]) {
    it(`holds calls back, except those of locks, with autoBatch ${autoBatch}`, async () => {
      const { node } = fixture;
      const client = createClient({ urls: [node.url], autoBatch });
      node.respond(({ url, method }, response) => {
        if (url?.startsWith("/kv/lock") !== true) {
          return;
        }
        if (method === "GET") {
          sendProblem(response, { status: 404, code: "not-found" });
        } else {
          response.writeHead(200, { etag: '"1"' }).end();
        }
      });
      const puts = Array.from({ length: 3000 }, (_, key) =>
        rejectionOf(client.put(`${key}`, 1, { w: "quorum", timeoutMs: 60_000 })),
      );

      await client.lock("lock");
      await client.close();

      const unsent = (await Promise.all(puts)).filter(({ outcome }) => outcome === "not-applied");
      expect(unsent.length).to.be.within(2800, 2990);
    });
  }

  it("holds explicit batches back too", async () => {
    const { node } = fixture;
    const client = createClient({ urls: [node.url] });
    const deletes = Array.from(
      { length: 1000 },
      (_, key) => ({ op: "delete", key: `${key}` }) as const,
    );
    const batches = Array.from({ length: 20 }, () => rejectionOf(client.batch(deletes)));

    await nextBatch(node);
    await client.close();

    const unsent = (await Promise.all(batches)).filter(({ outcome }) => outcome === "not-applied");
    expect(unsent.length).to.be.within(15, 19);
  });

  it("sends many small explicit batches at once", async () => {
    const { node } = fixture;
    const client = createClient({ urls: [node.url] });
    const deletes = Array.from({ length: 10 }, () => ({ op: "delete", key: "a" }) as const);
    const batches = Array.from({ length: 20 }, () => rejectionOf(client.batch(deletes)));

    await nextBatch(node);
    await client.close();

    const unsent = (await Promise.all(batches)).filter(({ outcome }) => outcome === "not-applied");
    expect(unsent.length).to.equal(0);
  });

  it("holds no plain batch back behind mixed ones that wait for all replicas", async () => {
    const { node } = fixture;
    const client = createClient({ urls: [node.url] });
    node.respond(({ url }, response) => {
      if (url?.includes("r=all") !== true) {
        sendJson(response, { results: [WRITTEN] });
      }
    });
    const write = { op: "delete", key: "a" } as const;
    const mixed = [write, ...Array.from({ length: 999 }, () => ({ op: "get", key: "a" }) as const)];
    const stuck = Array.from({ length: 5 }, () =>
      rejectionOf(client.batch(mixed, { r: "all", timeoutMs: 60_000 })),
    );

    expect(await client.batch([write])).to.have.length(1);
    await client.close();
    await Promise.all(stuck);
  });

  it("gives the node only the time that is left of a call that was held back", async () => {
    const { node, client } = fixture;
    node.respond((_, response) => response.writeHead(200, { etag: '"1"' }).end());
    node.respond(() => {}, { method: "DELETE" });

    const hanging = rejectionOf(client.delete("a", { timeoutMs: 600 }));
    await Promise.all([hanging, client.put("a", 1, { timeoutMs: 6000 })]);

    const timeout = /^PUT .*timeout=(\w+)/.exec(node.requests.at(-1) ?? "")?.[1] ?? "";
    expect(parseDuration(timeout)).to.be.below(5000);
  });

  it("leaves the node of a shared batch the time to report a stalled operation", async () => {
    const { node, client } = fixture;
    const calls = Promise.all(["a", "b"].map((key) => client.put(key, 1, { timeoutMs: 2_000 })));

    (await nextBatch(node)).answerAll(WRITTEN);
    await calls;

    const timeout = /timeout=(\w+)/.exec(node.requests.at(-1) ?? "")?.[1] ?? "";
    expect(parseDuration(timeout)).to.be.below(2_000 - DEADLINE_GRACE_MS);
  });

  it("sends nothing once the client is closed", async () => {
    const { node, client } = fixture;
    const calls = [client.put("a", 1), client.put("b", 1)].map(rejectionOf);

    await client.close();

    for (const error of await Promise.all(calls)) {
      expect(error).to.include({ code: "closed", outcome: "not-applied" });
    }
    expect(requestsOf(node)).to.deep.equal([]);
  });

  it("reports the details of a failed operation, and does not retry a partial write", async () => {
    const { node, client } = fixture;
    const failure = {
      status: 503,
      code: "quorum-unavailable",
      outcome: "partial",
      acked: 1,
      required: 2,
      retryAfterMs: 1000,
    } as const;
    const calls = [client.put("a", 1), client.put("b", 1)].map(rejectionOf);

    (await nextBatch(node)).answerAll(failure);

    expect(await calls[0]).to.include({ ...failure, requestId: "r1" });
    expect(requestsOf(node)).to.have.length(1);
  });

  it("retries the reads of an interrupted batch, but not its untagged writes", async () => {
    const { node, client } = fixture;
    const write = rejectionOf(client.put("a", 1));
    const read = client.get("b");

    (await nextBatch(node)).response.destroy();
    const repeat = await nextBatch(node);
    repeat.answerAll({ status: 404, code: "not-found" });

    expect(await write).to.include({ code: "unreachable", outcome: "unknown" });
    expect(await read).to.equal(undefined);
    expect(repeat.keys).to.deep.equal(["b"]);
  });

  it("fails rejected operations over to the next node, in order", async () => {
    const { node } = fixture;
    const second = await ScriptedNode.start();
    await using client = createClient({ urls: [node.url, second.url], inOrder: true });
    const calls = Promise.all([client.put("a", 1), client.put("a", 2)]);
    const retry = nextBatch(second);

    const rejected = { status: 429, code: "too-many-requests", outcome: "not-applied" } as const;
    (await nextBatch(node)).answerAll(rejected);
    (await retry).answerAll(WRITTEN);
    await calls.finally(() => second.stop());

    expect((await retry).keys).to.deep.equal(["a", "a"]);
  });

  it("sends a read alone whose value did not fit", async () => {
    const { node, client } = fixture;
    const calls = Promise.all([client.get("large"), client.put("b", 1)]);

    const batch = await nextBatch(node);
    sendJson(batch.response, { results: [{ status: 413, code: "body-too-large" }, WRITTEN] });
    await calls;

    expect(batch.headers).to.include({ "dnd-max-value-bytes": "65536" });
    expect(requestsOf(node)).to.deep.equal(["POST /batch", "GET /kv/large?timeout=9s"]);
  });

  it("sends each call alone if the batch is refused", async () => {
    const { node, client } = fixture;
    const calls = Promise.all([client.put("a", 1), client.delete("a")]);

    sendProblem((await nextBatch(node)).response, { status: 403, code: "forbidden" });
    await calls;

    expect(requestsOf(node)).to.deep.equal([
      "POST /batch",
      "PUT /kv/a?timeout=9s",
      "DELETE /kv/a?timeout=9s",
    ]);
  });

  it("sends each call alone if a proxy refuses the batch as too large", async () => {
    const { node, client } = fixture;
    const calls = Promise.all([client.put("a", 1), client.delete("a")]);

    (await nextBatch(node)).response.writeHead(413).end("Refused");
    await calls;

    expect(requestsOf(node)).to.deep.equal([
      "POST /batch",
      "PUT /kv/a?timeout=9s",
      "DELETE /kv/a?timeout=9s",
    ]);
  });

  it("holds a call back while a batch may still run an aborted write of its key", async () => {
    const { node, client } = fixture;
    const controller = new AbortController();
    const aborted = rejectionOf(client.put("a", 1, { signal: controller.signal }));
    const other = client.put("b", 1);
    const batch = await nextBatch(node);

    controller.abort();
    await aborted;
    const later = client.put("a", 2);
    await setImmediate();
    await client.get("unrelated");
    batch.answerAll(WRITTEN);
    await Promise.all([other, later]);

    expect(requestsOf(node)).to.deep.equal([
      "POST /batch",
      "GET /kv/unrelated?timeout=9s",
      "PUT /kv/a?timeout=9s",
    ]);
  });

  it("keeps writes that need a majority apart from plain calls", async () => {
    const { node, client } = fixture;

    await Promise.all([client.put("a", 1), client.put("b", 1, { ifNoneMatch: "*" })]);

    expect(requestsOf(node)).to.have.members(["PUT /kv/a?timeout=9s", "PUT /kv/b?timeout=9s"]);
  });

  it("fails a read over once the hanging write before it has timed out", async () => {
    const { node } = fixture;
    const second = await ScriptedNode.start();
    await using client = createClient({ urls: [node.url, second.url], inOrder: true });
    await client.put("a", 0);
    node.hang();

    const write = rejectionOf(client.put("a", 1, { timeoutMs: 200 }));
    await client.get("a", { timeoutMs: 60_000 }).finally(() => second.stop());

    expect(await write).to.include({ code: "timeout" });
  });

  it("fails other keys over while writes that fill its window hang on a node", async () => {
    const { node } = fixture;
    const second = await ScriptedNode.start();
    await using client = createClient({ urls: [node.url, second.url], inOrder: true });
    await client.put("a", 0);
    node.hang();
    void Promise.allSettled([client.put("large", new Uint8Array(9e6), { timeoutMs: 60_000 })]);

    try {
      await client.get("a", { timeoutMs: 3_000 });
      await client.put("a", 1);
    } finally {
      await second.stop();
    }
  });

  it("does not resend a write whose result is missing", async () => {
    const { node, client } = fixture;
    const calls = [client.put("a", 1), client.put("b", 1)].map(rejectionOf);

    (await nextBatch(node)).response.end("<h1>Hello</h1>");

    expect(await calls[0]).to.include({ code: "invalid-response", outcome: "unknown" });
    expect(requestsOf(node)).to.have.length(1);
  });

  it("holds a call back while an earlier write of its key is pending", async () => {
    const { node, client } = fixture;
    const earlier = Promise.all([client.put("a", 1), client.put("b", 1)]);
    const batch = await nextBatch(node);

    const impatient = await rejectionOf(client.delete("a", { timeoutMs: 20 }));
    const later = client.get("a", { r: "all" });
    await setImmediate();
    await client.get("unrelated");
    batch.answerAll(WRITTEN);
    await Promise.all([earlier, later]);

    expect(impatient).to.include({ code: "timeout", outcome: "not-applied" });
    expect(requestsOf(node)).to.deep.equal([
      "POST /batch",
      "GET /kv/unrelated?timeout=9s",
      "GET /kv/a?r=all&timeout=9s",
    ]);
  });
});
