import { randomUUID } from "node:crypto";
import type { WireOperation, WireResult } from "@dnd/api";
import { expect } from "chai";
import { useNode } from "../_test_utils.ts";

function uuidAt(time = Date.now()): string {
  const digits = time.toString(16).padStart(12, "0");
  return `${digits.slice(0, 8)}-${digits.slice(8)}-7${randomUUID().slice(15)}`;
}

describe("repeated writes over HTTP", () => {
  const api = useNode();
  const now = () => Date.now() * 1000;

  async function send(line: string, headers: Record<string, string> = {}, body?: string) {
    const [method, path] = line.split(" ");
    const init = { method, headers: { "content-type": "application/json", ...headers }, body };
    const response = await fetch(`http://${api.address}${path}`, init);
    const [etag, expires] = ["etag", "dnd-expires"].map((name) => response.headers.get(name));
    return { status: response.status, etag, expires, text: await response.text() };
  }

  async function batch(ops: WireOperation[], query = ""): Promise<WireResult[]> {
    const { text } = await send(`POST /batch${query}`, {}, JSON.stringify({ ops }));
    return (JSON.parse(text) as { results: WireResult[] }).results;
  }

  const keyed = (time?: number) => ({ "idempotency-key": uuidAt(time) });

  it("sends the cluster's time, also with an error", async () => {
    const { headers } = await fetch(`http://${api.address}/kv/absent`);

    expect(Number(headers.get("dnd-time"))).to.be.closeTo(Date.now(), 10_000);
  });

  for (const [line, body] of [
    ["POST /increment/a?by=5&ttl=1h", undefined],
    ["PUT /kv/b", "1"],
    ["PATCH /kv/c", '{"paid":true}'],
    ["DELETE /kv/d", undefined],
  ] as const) {
    it(`gives a repeat of ${line} the first response, even after a later write`, async () => {
      const key = /\/(\w)(\?|$)/.exec(line)?.[1] as string;
      const headers = keyed();
      const first = await send(line, headers, body);
      await api.node.put(key, 100);

      expect(first.status).to.be.below(300);
      expect(await send(line, headers, body)).to.deep.equal(first);
      expect(await api.node.get(key)).to.equal(100);
    });
  }

  it("writes a tombstone for a DELETE of an absent key, as without an idempotency key", async () => {
    const earlier = await send("DELETE /kv/gone");

    const later = await send("DELETE /kv/gone", keyed());

    expect(String(later.etag) > String(earlier.etag)).to.equal(true);
  });

  it("counts repeats in a metric", async () => {
    const count = async () =>
      Number(/^dnd_repeated_operations_total (\d+)/m.exec((await send("GET /metrics")).text)?.[1]);
    const before = await count();
    const headers = keyed();

    await send("POST /increment/counted", headers);
    await send("POST /increment/counted", headers);
    await send("GET /kv/counted?attempt=2");

    expect((await count()) - before).to.equal(2);
  });

  it("does not let a late send take a lock that its caller was refused", async () => {
    await api.node.put("lock", "held");
    const headers = { ...keyed(), "if-none-match": "*" };

    const refusal = await send("PUT /kv/lock?w=quorum&attempt=2", headers, "1");
    await api.node.delete("lock");

    expect(refusal.status).to.equal(412);
    expect(await send("PUT /kv/lock?w=quorum&attempt=1", headers, "1")).to.deep.equal(refusal);
  });

  it("refuses a first attempt that a proxy resends after its receipt is gone", async () => {
    const headers = keyed(Date.now() - 5_000);
    await send("POST /increment/resent?attempt=1", headers);
    const increment = (): WireOperation => {
      return { op: "increment", key: "resent", by: 0, idempotencyKey: uuidAt() };
    };
    await batch(Array.from({ length: 1_000 }, increment), "?attempt=1");
    await batch([increment()], "?attempt=1");

    expect((await send("POST /increment/resent?attempt=1", headers)).status).to.equal(409);
    expect(await api.node.get("resent")).to.equal(1);
  });

  it("shows watchers nothing of a round that only leaves a receipt", async () => {
    const { version } = await api.node.put("watched/present", 1);
    const { watchCursor } = await api.node.list({ prefix: "watched/", watch: true });

    for (const key of ["present", "absent"]) {
      await send(`PUT /kv/watched/${key}`, { ...keyed(), "if-match": '"other"' }, "2");
    }
    await api.node.put("watched/last", 1);

    expect((await api.node.entry("watched/present"))?.version).to.equal(version);
    for await (const change of api.node.watch({ prefix: "watched/", after: watchCursor })) {
      expect(change).to.include({ key: "watched/last" });
      break;
    }
  });

  it("returns a large patched document to a repeat only while it is current", async () => {
    const headers = keyed();
    const patch = () => send("PATCH /kv/large", headers, JSON.stringify({ text: "x".repeat(99) }));

    const first = await patch();
    expect(await patch()).to.deep.equal(first);
    await api.node.patch("large", { text: "y" });

    expect(await patch()).to.deep.equal({ ...first, status: 204, text: "" });
  });

  it("gives every send of a write with a timestamp the same version and expiry", async () => {
    const line = `PUT /kv/stamped?ttl=1h&timestamp=${now()}`;
    const first = await send(line, {}, "1");
    const { expiresAt } = await api.node.increment("stamped");

    expect(await send(line, {}, "1")).to.deep.equal(first);
    expect(await api.node.entry("stamped")).to.include({ value: 2, expiresAt });
  });

  it("refuses a late send of a write with a timestamp", async () => {
    const timestamp = now() - 1_000_000;
    await api.node.put("order", "paid");

    for (const method of ["PUT", "DELETE"]) {
      const { text } = await send(`${method} /kv/order?timestamp=${timestamp}`, {}, "1");
      expect(JSON.parse(text)).to.include({ code: "superseded", outcome: "not-applied" });
    }
    expect(await api.node.get("order")).to.equal("paid");
  });

  it("judges a run of writes by its last timestamp", async () => {
    const timestamp = now();
    const ops = [0, 1].map((value): WireOperation => {
      return { op: "put", key: "run", value, timestamp: timestamp + value };
    });
    await batch(ops);

    expect((await batch(ops)).map(({ status }) => status)).to.deep.equal([200, 200]);
    expect(await api.node.get("run")).to.equal(1);
  });

  it("skips the operations on a key after a refusal", async () => {
    const results = await batch([
      { op: "increment", key: "skipped", idempotencyKey: uuidAt(0) },
      { op: "increment", key: "skipped", idempotencyKey: uuidAt() },
      { op: "put", key: "skipped", value: 1 },
      { op: "put", key: "unrelated", value: 1 },
    ]);

    expect(results.map(({ code }) => code)).to.deep.equal([
      ...Array<string>(3).fill("outdated"),
      undefined,
    ]);
    expect(await api.node.get("skipped")).to.equal(undefined);
  });

  it("keeps the order of a first attempt's failed update and its next write", async () => {
    const ops: WireOperation[] = [
      { op: "put", key: "ordered", value: 7, ifMatch: "*", idempotencyKey: uuidAt() },
      { op: "increment", key: "ordered", idempotencyKey: uuidAt() },
    ];

    const first = await batch(ops, "?w=quorum&attempt=1");

    expect(await batch(ops, "?w=quorum&attempt=2")).to.deep.equal(first);
    expect(await api.node.get("ordered")).to.equal(1);
  });

  it("refuses a bad tag with its remedy, and writes nothing", async () => {
    const used = keyed();
    await send("DELETE /kv/bad", used);
    const put = (query: string, headers = {}) => send(`PUT /kv/bad${query}`, headers, "1");

    for (const [response, status, remedy] of [
      [put("", { "idempotency-key": randomUUID() }), 400, "version 7"],
      [put("", { "idempotency-key": "" }), 400, "version 7"],
      [put("", used), 400, "new one"],
      [put("", keyed(Date.now() + 60_000)), 409, "Dnd-Time"],
      [put(`?timestamp=${Date.now()}`), 409, "microseconds"],
      [put("?timestamp=1.5"), 400, "microseconds"],
      [put(`?timestamp=${now()}`, keyed()), 400, "combine"],
      [put(`?timestamp=${now()}`, { "if-match": "*" }), 400, "combine"],
      [send("DELETE /kv?prefix=bad", keyed()), 400, "Idempotency-Key"],
    ] as const) {
      expect((await response).status).to.equal(status);
      expect((await response).text).to.include(remedy);
    }
    expect(await api.node.get("bad")).to.equal(undefined);
  });
});
