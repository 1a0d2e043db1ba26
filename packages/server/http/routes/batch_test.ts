import { mock } from "node:test";
import { PACED_PRIORITY, type WireResult } from "@dnd/api";
import { Admission, RequestCoordinator } from "@dnd/replication";
import { expect } from "chai";
import { eventually } from "../../_test_utils.ts";
import { useNode } from "../_test_utils.ts";

describe("POST /batch", () => {
  const api = useNode();

  async function postBatch(ops: object[]): Promise<WireResult[]> {
    const response = await api.request("POST /batch", { body: JSON.stringify({ ops }) });
    return (JSON.parse(response.body) as { results: WireResult[] }).results;
  }

  it("reports the replica counts of a write", async () => {
    const [result] = await postBatch([{ op: "put", key: "counted", value: 1, ttl: "1h" }]);

    expect(result).to.include({ status: 200, acked: 1, required: 1, replicas: 1 });
  });

  it("takes `ifMatch: null` to mean that the key must be absent", async () => {
    const create = { op: "put", key: "created", value: 1, ifMatch: null };

    const results = await postBatch([create, create]);

    expect(results.map(({ status }) => status)).to.deep.equal([200, 412]);
  });

  it("stores and returns the numbers of embedded JSON as they are written", async () => {
    await api.request("POST /batch", {
      body: '{"ops":[{"op":"put","key":"price","value":[1.10,2.0]}]}',
    });

    const stored = await api.request("GET /kv/price");
    const read = await api.request("POST /batch", { body: '{"ops":[{"op":"get","key":"price"}]}' });

    expect(stored.body).to.equal("[1.10,2.0]");
    expect(read.body).to.include('"encoding":"json","value":[1.10,2.0]}');
  });

  describe("on an overloaded node", () => {
    before(() => {
      mock.method(Admission.prototype, "isOverloadedBy", () => true);
    });
    after(() => mock.restoreAll());

    it("rejects a background delete, but not the request as a whole", async () => {
      const { status, body } = await api.request("POST /batch?timeout=300ms", {
        headers: { Priority: PACED_PRIORITY },
        body: JSON.stringify({ ops: [{ op: "delete", key: "a" }] }),
      });

      expect(status).to.equal(200);
      expect(JSON.parse(body)).to.have.nested.property("results[0].status", 429);
    });
  });

  it("keeps a key that is written again after a background delete was aborted", async () => {
    await api.node.put("rewritten", "old");
    // A client's timestamps lag, so its later write can seem older than the delete.
    const timestamp = (Date.now() + 4) * 1000;
    const caller = new AbortController();
    let hasEnded = false;
    const spy = mock.method(
      RequestCoordinator.prototype,
      "executeAll",
      function (this: RequestCoordinator, ...args: Parameters<typeof this.executeAll>) {
        spy.mock.restore();
        caller.abort();
        const executeLate = async () => {
          await eventually(() => expect(args[1]?.request?.isAbandoned).to.equal(true));
          await postBatch([{ op: "put", key: "rewritten", value: "new", timestamp }]);
          return this.executeAll(...args)[0];
        };
        return [executeLate().finally(() => (hasEnded = true))];
      },
    );

    await fetch(`http://${api.address}/batch`, {
      method: "POST",
      headers: { priority: PACED_PRIORITY, "content-type": "application/json" },
      body: JSON.stringify({ ops: [{ op: "delete", key: "rewritten" }] }),
      signal: caller.signal,
    }).catch(() => undefined);
    await eventually(() => expect(hasEnded).to.equal(true));

    expect(await api.node.get("rewritten")).to.equal("new");
  });

  it("streams a response with many large values", async () => {
    const value = "x".repeat(1_000_000);
    await postBatch([{ op: "put", key: "large", value }]);
    const ops = Array<object>(5).fill({ op: "get", key: "large" });

    const { headers, body } = await api.request("POST /batch", { body: JSON.stringify({ ops }) });

    const withoutChunkSizes = body.replace(/(^|\r\n)[\da-f]+\r\n/g, "");
    const { results } = JSON.parse(withoutChunkSizes) as { results: WireResult[] };
    expect(headers["transfer-encoding"]).to.equal("chunked");
    expect(results.filter((result) => result.value === value)).to.have.length(5);
  });

  const encodedValues = [
    { encoding: "json", value: { a: 1 } },
    { encoding: "utf8", value: "text" },
    { encoding: "base64", value: "AP8=", contentType: "image/png" },
  ];
  for (const encodedValue of encodedValues) {
    it(`round-trips a value with the encoding ${encodedValue.encoding}`, async () => {
      const [put, get] = await postBatch([
        { op: "put", key: "encoded", ...encodedValue },
        { op: "get", key: "encoded" },
      ]);

      expect(put?.status).to.equal(200);
      expect(get).to.deep.include({ status: 200, ...encodedValue });
    });
  }

  it("fails only the operations whose values cannot be decoded", async () => {
    const unpairedSurrogate = "\ud800";
    const results = await postBatch([
      { op: "put", key: "mixed", value: "?", encoding: "base64" },
      { op: "put", key: "mixed", value: unpairedSurrogate, encoding: "utf8", ttl: 90 },
      { op: "put", key: "mixed", value: 1 },
    ]);

    expect(results.map(({ status }) => status)).to.deep.equal([400, 400, 200]);
  });

  for (const body of ["[]", '{"ops":[{"op":"put","key":"a"}]}']) {
    it(`rejects the malformed batch ${body}`, async () => {
      const response = await api.request("POST /batch", { body });

      expect(response).to.include({ status: 400, code: "invalid-argument" });
    });
  }
});
