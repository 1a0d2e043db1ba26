import { expect } from "chai";
import { EventEmitter, once } from "node:events";
import type { ServerResponse } from "node:http";
import { useNode } from "./_test_utils.ts";
import { HttpServer } from "./server.ts";

describe("HttpServer", () => {
  const api = useNode();

  it("responds to oversized headers with a problem document", async () => {
    const headers = { "X-Large": "x".repeat(17_000) };
    const response = await api.request("GET /kv/a", { headers });

    expect(response).to.include({ status: 431, code: "headers-too-large" });
  });

  it("responds to a malformed request line with a problem document", async () => {
    expect(await api.request("nonsense")).to.include({ status: 400, code: "invalid-argument" });
  });

  it("tells the client of a request in flight not to reuse its connection after close()", async () => {
    const requests = new EventEmitter();
    const server = new HttpServer((_, response) => requests.emit("request", response), {
      getNodeId: () => undefined,
      onConnection: () => {},
      onError: () => {},
    });
    const received = fetch(`http://${await server.listen(0, "127.0.0.1")}`);
    const [response] = (await once(requests, "request")) as [ServerResponse];

    const closed = server.close();
    response.end();

    expect((await received).headers.get("connection")).to.equal("close");
    await closed;
  });
});
