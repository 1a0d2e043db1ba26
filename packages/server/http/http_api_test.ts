import { once } from "node:events";
import { createServer, type RequestListener, type Server } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { buffer } from "node:stream/consumers";
import { bodyParser } from "@koa/bodyparser";
import Router from "@koa/router";
import { expect } from "chai";
import Koa from "koa";
import { waitUntil } from "../_test_utils.ts";
import { createNode } from "../node/create_node.ts";
import type { DndNode } from "../node/dnd_node.ts";
import { openSocket, sendRequest, type TestResponse } from "./_test_utils.ts";

type AsyncRequestListener = (...args: Parameters<RequestListener>) => unknown;

describe("HttpApi in another server", () => {
  let node: DndNode;
  let server: Server;
  let logged: { level: string; message: unknown }[];

  beforeEach(async () => {
    logged = [];
    const log = (level: string) => (_fields: unknown, message?: unknown) => {
      logged.push({ level, message });
    };
    node = await createNode({
      ephemeral: true,
      logger: {
        trace: log("trace"),
        debug: log("debug"),
        info: log("info"),
        warn: log("warn"),
        error: log("error"),
      },
    });
    server = createServer().listen(0, "127.0.0.1");
    await once(server, "listening");
  });

  afterEach(async () => {
    server.close();
    await node.close();
  });

  function serve(listener: AsyncRequestListener): void {
    server.on("request", listener);
  }

  function connect(): Socket {
    const { port } = server.address() as AddressInfo;
    // The node may reset the connection, which is the expected outcome.
    return openSocket(`127.0.0.1:${port}`).on("error", () => {});
  }

  function request(requestLine: string, body?: string): Promise<TestResponse> {
    const { port } = server.address() as AddressInfo;
    const headers = { "Content-Type": "application/json" };
    return sendRequest(`127.0.0.1:${port}`, requestLine, { headers, body });
  }

  describe("routes()", () => {
    const setups = [
      { name: "without a body parser", createApp: () => new Koa() },
      { name: "behind a body parser", createApp: () => new Koa().use(bodyParser()) },
    ];
    for (const { name, createApp } of setups) {
      it(`serves the API in a Koa app ${name}`, async () => {
        serve(createApp().use(node.routes()).callback());

        const put = await request("PUT /kv/a", '{"é":1}');
        const get = await request("GET /kv/a");
        const batch = await request("POST /batch", '{"ops":[{"op":"get","key":"a"}]}');

        expect(put.status).to.equal(200);
        expect(get.body).to.equal('{"é":1}');
        expect(batch.body).to.include('"value":{"é":1}');
      });

      it(`passes other requests on to a Koa app ${name}`, async () => {
        const app = createApp().use(node.routes());
        app.use((ctx) => {
          ctx.body = "from the app";
        });
        serve(app.callback());

        const response = await request("GET /other");

        expect(response.body).to.equal("from the app");
        expect(response.headers).not.to.have.property("dnd-node");
      });
    }

    it("can be mounted under a prefix", async () => {
      const router = new Router().use("/dnd", node.routes());
      serve(new Koa().use(router.routes()).callback());

      expect((await request("PUT /dnd/kv/b/c", "1")).status).to.equal(200);
      expect((await request("GET /dnd/kv/b%2Fc")).status).to.equal(200);
      expect((await request("GET /kv/b/c")).status).to.equal(404);
      expect(await node.get("b/c")).to.equal(1);
    });

    it("refuses to store a body that a body parser has altered", async () => {
      serve(new Koa().use(bodyParser()).use(node.routes()).callback());

      // The parser strips the byte order mark.
      const response = await request("PUT /kv/a", "\ufeff[1]");

      expect(response).to.include({ status: 500, code: "internal" });
      expect(response.body).to.include("body parser");
      expect(await node.get("a")).to.equal(undefined);
    });
  });

  describe("handler", () => {
    it("serves the API in a node:http server", async () => {
      serve(node.handler);

      expect((await request("PUT /kv/a", "1")).status).to.equal(200);
      expect((await request("GET /other")).code).to.equal("no-such-route");
    });

    it("supplies the stall timeout that the server lacks", async () => {
      serve(node.handler);
      const client = connect();
      client.write("GET /watch HTTP/1.1\r\nHost: localhost\r\n\r\n");
      const [socket] = (await once(server, "connection")) as [Socket];

      await once(client, "data");
      client.destroy();

      expect(socket.timeout).to.equal(30_000);
    });

    it("does not log an aborted import as an error", async () => {
      serve(node.handler);
      const client = connect();
      client.write("POST /import HTTP/1.1\r\nHost: localhost\r\nContent-Length: 99999\r\n\r\n");
      client.write('{"key":"a","value":"1"}\n'.repeat(500));
      await waitUntil("it has started", async () => (await node.get("a")) === 1);

      client.destroy();

      const findLine = () => logged.find(({ message }) => /^request /.test(String(message)));
      await waitUntil("it has ended", () => findLine() !== undefined);
      expect(findLine()?.level).to.equal("debug");
    });

    it("does not log the requests that a closed node turns away", async () => {
      serve(node.handler);
      await node.close();

      expect(await request("GET /kv/a")).to.include({ status: 503, code: "not-ready" });
      expect(logged.filter(({ level }) => level === "warn")).to.deep.equal([]);
    });

    it("reports a body that was consumed before it ran", async () => {
      serve(async (req, res) => {
        await buffer(req);
        node.handler(req, res);
      });

      const response = await request("PUT /kv/a", "1");

      expect(response).to.include({ status: 500, code: "internal" });
      expect(response.body).to.include("body parser");
      expect(await node.get("a")).to.equal(undefined);
    });
  });
});
