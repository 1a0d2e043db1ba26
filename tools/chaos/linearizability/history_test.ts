import { expect } from "chai";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { History, type Invocation, type Operation } from "./history.ts";

async function record(type: Invocation["type"], respond: RequestListener): Promise<Operation> {
  const server = createServer(respond).listen(0, "127.0.0.1");
  await once(server, "listening");

  const { port } = server.address() as AddressInfo;
  const node = { name: "node1", url: `http://127.0.0.1:${port}` };

  try {
    return await new History().execute(node, { client: 0, type, key: "key", timeoutMs: 30_000 });
  } finally {
    server.close();
  }
}

function problem(status: number, body: object): RequestListener {
  return (_, response) => response.writeHead(status).end(JSON.stringify(body));
}

describe("History", () => {
  it("records the value that a read returns", async () => {
    const operation = await record("get", (_, response) => response.end("v1"));
    expect(operation).to.include({ outcome: "ok", value: "v1" });
  });

  it("records a missing key as a successful read", async () => {
    const operation = await record("get", problem(404, { code: "not-found" }));
    expect(operation).to.include({ outcome: "ok" }).and.not.to.have.property("value");
  });

  for (const outcome of ["not-applied", "partial", "unknown"]) {
    it(`holds the coordinator to the outcome ${outcome}`, async () => {
      const operation = await record("delete", problem(503, { code: "not-ready", outcome }));
      expect(operation).to.include({ outcome });
    });
  }

  it("records a write whose connection breaks as unknown", async () => {
    const operation = await record("delete", (request) => request.socket.destroy());
    expect(operation).to.include({ outcome: "unknown" });
  });
});
