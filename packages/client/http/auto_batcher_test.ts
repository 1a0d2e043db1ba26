import type { IncomingMessage, ServerResponse } from "node:http";
import { json } from "node:stream/consumers";
import { setImmediate } from "node:timers/promises";
import type { WireOperation, WireResult } from "@dnd/api";
import { expect } from "chai";
import {
  rejectionOf,
  ScriptedNode,
  sendJson,
  sendProblem,
  useScriptedNode,
} from "../_test_utils.ts";
import { createClient } from "../create_client.ts";

const WRITTEN: WireResult = { status: 200, etag: '"1"' };

interface ReceivedBatch {
  keys: string[];
  response: ServerResponse;
  answer(index: number, result: WireResult | { declined: true }): void;
  /** Gives every operation the same result, and ends the response. */
  answerAll(result: WireResult): void;
}

/** Resolves with the next batch that a node receives. */
async function nextBatch(node: ScriptedNode): Promise<ReceivedBatch> {
  const [request, response] = await new Promise<[IncomingMessage, ServerResponse]>((resolve) => {
    node.respond((...exchange) => resolve(exchange), { method: "POST" });
  });
  const { ops } = (await json(request)) as { ops: WireOperation[] };
  const answer: ReceivedBatch["answer"] = (index, result) => {
    response.write(`${JSON.stringify({ index, ...result })}\n`);
  };

  response.setHeader("x-request-id", "r1");
  return {
    keys: ops.map(({ key }) => key),
    response,
    answer,
    answerAll(result) {
      ops.forEach((_, index) => answer(index, result));
      response.end();
    },
  };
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
    expect(node.requests).to.deep.equal(["POST /batch"]);
  });

  it("sends a call alone if its level, timeout or size sets it apart", async () => {
    const { node, client } = fixture;

    await Promise.all([
      client.put("plain", 1),
      client.put("level", 1, { w: "all" }),
      client.put("timeout", 1, { timeoutMs: 20_000 }),
      client.put("large", "x".repeat(100_000)),
    ]);

    expect(node.requests).to.have.members([
      "PUT /kv/plain",
      "PUT /kv/level?w=all&timeout=9s",
      "PUT /kv/timeout?timeout=18s",
      "PUT /kv/large",
    ]);
  });

  it("settles a call while the rest of its batch is pending", async () => {
    const { node, client } = fixture;
    const slow = rejectionOf(client.put("slow", 1));
    const fast = client.put("fast", 1);

    (await nextBatch(node)).answer(1, WRITTEN);
    await fast;
    await client.close();

    expect(await slow).to.include({ code: "closed", outcome: "unknown" });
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

  it("sends nothing once the client is closed", async () => {
    const { node, client } = fixture;
    const calls = [client.put("a", 1), client.put("b", 1)].map(rejectionOf);

    await client.close();

    for (const error of await Promise.all(calls)) {
      expect(error).to.include({ code: "closed", outcome: "not-applied" });
    }
    expect(node.requests).to.deep.equal([]);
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
    expect(node.requests).to.have.length(1);
  });

  it("retries the reads of an interrupted batch, but not its writes", async () => {
    const { node, client } = fixture;
    const write = rejectionOf(client.put("a", 1));
    const read = client.get("b");

    (await nextBatch(node)).response.destroy();

    expect(await write).to.include({ code: "unreachable", outcome: "unknown" });
    expect(await read).to.equal(undefined);
    expect(node.requests).to.deep.equal(["POST /batch", "GET /kv/b"]);
  });

  it("fails rejected operations over to the next node, in order", async () => {
    const { node } = fixture;
    const second = await ScriptedNode.start();
    await using client = createClient({ urls: [node.url, second.url] });
    const calls = Promise.all([client.put("a", 1), client.put("a", 2)]);
    const retry = nextBatch(second);

    const rejected = { status: 429, code: "too-many-requests", outcome: "not-applied" } as const;
    (await nextBatch(node)).answerAll(rejected);
    (await retry).answerAll(WRITTEN);
    await calls.finally(() => second.stop());

    expect((await retry).keys).to.deep.equal(["a", "a"]);
  });

  it("sends a declined operation alone", async () => {
    const { node, client } = fixture;
    const calls = Promise.all([client.get("large"), client.put("b", 1)]);

    const batch = await nextBatch(node);
    batch.answer(0, { declined: true });
    batch.answer(1, WRITTEN);
    await calls;

    expect(node.requests).to.deep.equal(["POST /batch", "GET /kv/large"]);
  });

  it("batches declined writes again if they wait behind another one", async () => {
    const { node, client } = fixture;
    const calls = Promise.all([1, 2, 3].map((value) => client.put("a", value)));

    const batch = await nextBatch(node);
    const retry = nextBatch(node);
    [0, 1, 2].forEach((index) => batch.answer(index, { declined: true }));
    (await retry).answerAll(WRITTEN);
    await calls;

    expect(node.requests).to.deep.equal(["POST /batch", "PUT /kv/a", "POST /batch"]);
  });

  it("sends each call alone if the batch is refused", async () => {
    const { node, client } = fixture;
    const calls = Promise.all([client.put("a", 1), client.delete("a")]);

    sendProblem((await nextBatch(node)).response, { status: 403, code: "forbidden" });
    await calls;

    expect(node.requests).to.deep.equal(["POST /batch", "PUT /kv/a", "DELETE /kv/a"]);
  });

  for (const status of [403, 404, 405, 413]) {
    it(`sends each call alone if a proxy refuses the batch with ${status}`, async () => {
      const { node, client } = fixture;
      const calls = Promise.all([client.put("a", 1), client.delete("a")]);

      (await nextBatch(node)).response.writeHead(status).end("Refused");
      await calls;

      expect(node.requests).to.deep.equal(["POST /batch", "PUT /kv/a", "DELETE /kv/a"]);
    });
  }

  it("sends the reads and writes of a key in one request, each at its level", async () => {
    const { node, client } = fixture;
    const calls = [1, 2].flatMap((value) => [
      client.get("a"),
      client.put("a", value, { w: "all" }),
    ]);

    const batch = await nextBatch(node);
    [0, 2].forEach((index) => batch.answer(index, { status: 404, code: "not-found" }));
    [1, 3].forEach((index) => batch.answer(index, WRITTEN));
    await Promise.all(calls);

    expect(node.requests).to.deep.equal(["POST /batch?w=all&timeout=9s"]);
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

    expect(node.requests).to.deep.equal(["POST /batch", "GET /kv/unrelated", "PUT /kv/a"]);
  });

  it("batches a patch only with other calls on its key", async () => {
    const { node, client } = fixture;
    const calls = Promise.all([client.patch("a", {}), client.patch("a", {}), client.put("b", 1)]);

    const batch = await nextBatch(node);
    batch.answerAll({ ...WRITTEN, value: {} });
    await calls;

    expect(batch.keys).to.deep.equal(["a", "a"]);
  });

  it("keeps writes that need a majority apart from plain calls", async () => {
    const { node, client } = fixture;

    await Promise.all([client.put("a", 1), client.put("b", 1, { ifNoneMatch: "*" })]);

    expect(node.requests).to.have.members(["PUT /kv/a", "PUT /kv/b"]);
  });

  it("fails a read over once the hanging write before it has timed out", async () => {
    const { node } = fixture;
    const second = await ScriptedNode.start();
    await using client = createClient({ urls: [node.url, second.url] });
    node.respond(() => {});

    const write = rejectionOf(client.put("a", 1, { timeoutMs: 200 }));
    await client.get("a", { timeoutMs: 60_000 }).finally(() => second.stop());

    expect(await write).to.include({ code: "timeout" });
  });

  it("accepts the results in one document", async () => {
    const { node, client } = fixture;
    const calls = Promise.all([client.put("a", 1), client.put("b", 1)]);

    sendJson((await nextBatch(node)).response, { results: [WRITTEN, WRITTEN] });

    expect(await calls).to.have.length(2);
  });

  it("does not resend a write whose result is missing", async () => {
    const { node, client } = fixture;
    const calls = [client.put("a", 1), client.put("b", 1)].map(rejectionOf);

    (await nextBatch(node)).response.end("<h1>Hello</h1>");

    expect(await calls[0]).to.include({ code: "invalid-response", outcome: "unknown" });
    expect(node.requests).to.have.length(1);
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
    expect(node.requests).to.deep.equal([
      "POST /batch",
      "GET /kv/unrelated",
      "GET /kv/a?r=all&timeout=9s",
    ]);
  });
});
