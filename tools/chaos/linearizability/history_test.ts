import { expect } from "chai";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { History, type Operation } from "./history.ts";
import type { Invocation } from "./requests.ts";

async function record(
  types: Invocation["type"][],
  respond: RequestListener,
  { isTransaction = false } = {},
): Promise<Operation[]> {
  const server = createServer(respond).listen(0, "127.0.0.1");
  await once(server, "listening");

  const { port } = server.address() as AddressInfo;
  const node = { name: "node1", url: `http://127.0.0.1:${port}` };

  try {
    const invocations = types.map((type) => ({ type, key: "key" }));
    return await new History().execute(invocations, {
      client: 0,
      node,
      timeoutMs: 30_000,
      isTransaction,
    });
  } finally {
    server.close();
  }
}

function problem(status: number, body: object): RequestListener {
  return (_, response) => response.writeHead(status).end(JSON.stringify(body));
}

describe("History", () => {
  it("records the value that a read returns", async () => {
    const [operation] = await record(["get"], (_, response) => response.end("4"));
    expect(operation).to.include({ outcome: "ok", value: 4 });
  });

  it("records a missing key as a successful read", async () => {
    const [operation] = await record(["get"], problem(404, { code: "not-found" }));
    expect(operation).to.include({ outcome: "ok" }).and.not.to.have.property("value");
  });

  it("records a degraded answer as such, also that a key is absent", async () => {
    const body = JSON.stringify({ code: "not-found" });
    const [read] = await record(["get"], (_, response) => {
      response.writeHead(404, { "dnd-degraded": "true" }).end(body);
    });
    const results = [{ status: 204, degraded: true }, { status: 204 }];
    const batch = await record(["delete", "delete"], problem(200, { results }));

    expect(read).to.include({ outcome: "degraded" });
    expect(batch.map(({ outcome }) => outcome)).to.eql(["degraded", "ok"]);
  });

  for (const outcome of ["not-applied", "partial", "unknown"]) {
    it(`holds the coordinator to the outcome ${outcome}`, async () => {
      const [operation] = await record(["delete"], problem(503, { code: "not-ready", outcome }));
      expect(operation).to.include({ outcome });
    });
  }

  it("records a write whose connection breaks as unknown", async () => {
    const [operation] = await record(["delete"], (request) => request.socket.destroy());
    expect(operation).to.include({ outcome: "unknown" });
  });

  it("distinguishes a failed precondition from other writes that were not applied", async () => {
    const body = { code: "precondition-failed", outcome: "not-applied" };
    const [operation] = await record(["create"], problem(412, body));
    expect(operation).to.include({ outcome: "precondition-failed" });
  });

  it("records a patched document as the sum of its members", async () => {
    const [operation] = await record(["patch"], (_, response) =>
      response.end('{"1":true,"4":true}'),
    );
    expect(operation).to.include({ outcome: "ok", value: 5 });
  });

  it("records a touch of a missing key as a failed precondition", async () => {
    const results = [{ status: 404, code: "not-found", outcome: "not-applied" }];
    const [operation] = await record(["touch"], problem(200, { results }));
    expect(operation).to.include({ outcome: "precondition-failed" });
  });

  it("records each operation of a batch with its own result", async () => {
    const results = [
      { status: 200, value: 4, etag: '"v1"' },
      { status: 503, code: "timeout", outcome: "not-applied" },
    ];
    const [increment, deletion] = await record(["increment", "delete"], (_, response) => {
      response.end(JSON.stringify({ results }));
    });

    expect(increment).to.include({ outcome: "ok", value: 4, version: "v1" });
    expect(deletion).to.include({ outcome: "not-applied" });
  });

  it("records which operation of a transaction has failed its precondition", async () => {
    const body = { status: 404, code: "not-found", outcome: "not-applied", index: 1 };
    const operations = await record(["get", "touch", "create"], problem(404, body), {
      isTransaction: true,
    });

    expect(operations.map(({ outcome, transaction }) => [outcome, transaction])).to.eql([
      ["not-applied", 1],
      ["precondition-failed", 1],
      ["not-applied", 1],
    ]);
  });

  it("applies the failure of a whole batch to each of its operations", async () => {
    const body = { status: 429, code: "too-many-requests", outcome: "not-applied" };
    const operations = await record(["increment", "delete"], problem(429, body));
    expect(operations.map(({ outcome }) => outcome)).to.eql(["not-applied", "not-applied"]);
  });
});
