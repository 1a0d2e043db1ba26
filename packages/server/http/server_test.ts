import { EventEmitter, once } from "node:events";
import type { Socket } from "node:net";
import { expect } from "chai";
import type { ServerResponse } from "node:http";
import { openSocket, useNode } from "./_test_utils.ts";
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

  it("pauses other connections while it parses the requests of a closed one", async () => {
    const get = (path: string) => `GET ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`;
    let bystander: Socket | undefined;
    let wasPaused: boolean | undefined;
    const server = new HttpServer(
      ({ url, socket }, response) => {
        if (url === "/bystander") {
          bystander = socket;
          response.end();
        } else {
          wasPaused = bystander?.isPaused();
          socket.destroy();
        }
      },
      { getNodeId: () => undefined, onConnection() {}, onError() {} },
    );
    const address = await server.listen(0, "127.0.0.1");
    const client = openSocket(address);

    client.write(get("/bystander"));
    await once(client, "data");
    await once(openSocket(address).end(get("/flood").repeat(2)).resume(), "close");
    client.write(get("/bystander"));
    await once(client, "data");
    await server.close();

    expect(wasPaused).to.equal(true);
  });
});
