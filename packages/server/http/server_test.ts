import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { EventEmitter, once } from "node:events";
import { connect, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { setImmediate, setTimeout } from "node:timers/promises";
import { expect } from "chai";
import type { ServerResponse } from "node:http";
import { openSocket, useNode } from "./_test_utils.ts";
import { MAX_PIPELINE_DEPTH } from "./limits/connections.ts";
import { HttpServer } from "./server.ts";

const get = (path: string) => `GET ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`;

describe("HttpServer", () => {
  const api = useNode();

  it("responds to oversized headers with a problem document", async () => {
    const headers = { "X-Large": "x".repeat(17_000) };
    const response = await api.request("GET /kv/a", { headers });

    expect(response).to.include({ status: 431, code: "headers-too-large" });
  });

  it("blames the key if it is what exceeds the limit for headers", async () => {
    const key = encodeURIComponent("🔑".repeat(2049));

    for (const path of [`/kv/${key}`, `/explain/${key}`, `/explain?key=${key}`]) {
      expect(await api.request(`GET ${path}`)).to.include({ status: 400, code: "key-too-large" });
    }
  });

  it("responds to a malformed request line with a problem document", async () => {
    expect(await api.request("nonsense")).to.include({ status: 400, code: "invalid-argument" });
  });

  // A few hundred such connections would otherwise take gigabytes.
  it("parses no further request of a connection that it has closed for pipelining", async () => {
    let parsedCount = 0;
    const count = () => void parsedCount++;
    subscribe("http.server.request.start", count);

    const client = openSocket(api.address).on("error", () => {});
    client.write(get("/kv/flood").repeat(4 * MAX_PIPELINE_DEPTH));
    await new Promise((resolve) => client.resume().on("close", resolve));
    unsubscribe("http.server.request.start", count);

    expect(parsedCount).to.be.within(MAX_PIPELINE_DEPTH, 1.5 * MAX_PIPELINE_DEPTH);
  });
});

describe("HttpServer.close", () => {
  const requests = new EventEmitter();
  let server: HttpServer;
  let port: number;
  let handled: (string | undefined)[];

  beforeEach(async () => {
    handled = [];
    server = new HttpServer(
      ({ url }, response) => {
        handled.push(url);
        requests.emit("request", response);
      },
      { getNodeId: () => undefined, onError() {} },
    );
    port = Number((await server.listen(0, "127.0.0.1")).split(":")[1]);
  });

  afterEach(() => requests.removeAllListeners());

  const open = () => connect({ port, host: "127.0.0.1", allowHalfOpen: true });

  async function send(client: Socket, path: string): Promise<ServerResponse> {
    client.write(get(path));
    const [response] = (await once(requests, "request")) as [ServerResponse];
    return response;
  }

  /** Reads until the server has closed its side, and then closes the client's. */
  async function readAll(client: Socket): Promise<string> {
    const received = await text(client);
    client.destroy();
    return received;
  }

  it("finishes a request in flight, and tells its client not to reuse the connection", async () => {
    const [idle, busy] = [open(), open()];
    const response = await send(busy, "/busy");

    const closed = server.close();
    await readAll(idle);
    response.end();

    expect(await readAll(busy)).to.match(/^HTTP\/1.1 200 .*Connection: close/s);
    await closed;
  });

  it("waits for a slow request longer than for a slow client @slow", async () => {
    const client = open();
    const response = await send(client, "/slow");

    const closed = server.close();
    await setTimeout(3_500);
    response.end();

    expect(await readAll(client)).to.match(/^HTTP\/1.1 200 /);
    await closed;
  });

  it("reports a request that crosses the closing of its connection as not applied", async () => {
    const client = open();
    (await send(client, "/first")).end();
    await once(client, "data");

    const closed = server.close();
    await once(client, "readable");
    client.end(get("/late"));

    expect(await readAll(client)).to.match(/^HTTP\/1.1 503 .*"outcome":"not-applied"/s);
    await closed;
    expect(handled).to.deep.equal(["/first"]);
  });

  it("does the same after a response that had already promised keep-alive", async () => {
    const [idle, streaming] = [open(), open()];
    const response = await send(streaming, "/stream");
    response.flushHeaders();

    const closed = server.close();
    await readAll(idle);
    response.end();

    expect(await readAll(streaming)).to.match(/^HTTP\/1.1 200 .*HTTP\/1.1 503 /s);
    await closed;
  });

  it("serves the first request of a connection that was opened just before", async () => {
    requests.on("request", (response: ServerResponse) => response.end());
    const [used, fresh] = [open(), open()];
    used.write(get("/first"));
    await once(used, "data");

    const closed = server.close();
    await once(used, "readable");
    await setImmediate();
    fresh.write(get("/watch"));
    // Block the event loop for the whole grace period, as a busy machine may.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);

    expect(await readAll(fresh)).to.match(/^HTTP\/1.1 200 .*Connection: close/s);
    await readAll(used);
    await closed;
  });

  it("responds on the connections that it had not accepted yet", async () => {
    requests.on("request", (response: ServerResponse) => response.end());
    const clients = Array.from({ length: 20 }, open);
    clients.forEach((client) => client.write(get("/queued")));
    await setImmediate();

    const [received] = await Promise.all([Promise.all(clients.map(readAll)), server.close()]);

    received.forEach((response) => expect(response).to.match(/^HTTP\/1.1 (200|503) /));
  });
});
