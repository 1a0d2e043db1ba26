import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import type { DndError } from "@dnd/api";
import { encode, PROTOCOL_REVISION, RPC_CONTENT_TYPE } from "@dnd/protocol";
import { expect } from "chai";
import { WebSocketServer } from "ws";
import { patiently, until } from "../_test_utils.ts";
import { REVISION_HEADER } from "./http.ts";
import { RpcClient } from "./rpc_client.ts";
import { decodeCall, encodeReply } from "./websocket.ts";
import { MAX_CONNECTIONS } from "./websocket_pool.ts";

describe("RpcClient", () => {
  let server: Server;
  let client: RpcClient;
  let address: string;
  let sockets: Socket[];
  let handle: (echo: () => void) => void;

  beforeEach(async () => {
    sockets = [];
    handle = (echo) => echo();
    server = createServer();
    server.on("connection", (socket) => sockets.push(socket));
    await once(server.listen(0, "127.0.0.1"), "listening");
    address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    client = new RpcClient({ cluster: "dnd", id: "a", psks: [] });
  });

  afterEach(() => {
    client.close();
    crash();
  });

  function acceptUpgrades(headers = [REVISION_HEADER]): void {
    const webSockets = new WebSocketServer({ server });
    webSockets.on("headers", (lines) => lines.push(...headers));
    webSockets.on("connection", (webSocket) => {
      webSocket.on("message", (message: Buffer) => {
        const { body } = decodeCall(message);
        handle(() => webSocket.send(encodeReply({ isError: false, body })));
      });
    });
  }

  function disconnect(): void {
    sockets.forEach((socket) => socket.destroy());
  }

  function crash(): void {
    server.close();
    disconnect();
  }

  async function send(
    text = "",
    { signal }: { signal: AbortSignal } = patiently(),
  ): Promise<string> {
    const request = { name: "Read", body: Buffer.from(text), signal } as const;
    return Buffer.from(await client.send({ id: "b", address, isAlive: true }, request)).toString();
  }

  it("reports why a handshake was refused, and tries again with the next call", async () => {
    server.once("request", (_request, response) => {
      response.writeHead(421, {
        "Content-Type": RPC_CONTENT_TYPE,
        "Dnd-Revision": PROTOCOL_REVISION,
      });
      response.end(encode("RpcError", { code: "wrong-node", cluster: "dnd", nodeId: "c" }));
    });
    await assert.rejects(send(), { code: "wrong-node", peer: { cluster: "dnd", nodeId: "c" } });

    acceptUpgrades();
    expect(await send("again")).to.equal("again");
  });

  for (const [title, headers] of [
    ["states no revision", []],
    ["has a later revision", [`Dnd-Revision: ${PROTOCOL_REVISION + 1}`]],
  ] as const) {
    it(`sends no call to a node that ${title}`, async () => {
      acceptUpgrades([...headers]);
      let callCount = 0;
      handle = () => callCount++;

      await assert.rejects(send(), { code: "unsupported-version" });
      await until("the connection is closed", () => sockets.every(({ readable }) => !readable));
      expect(callCount).to.equal(0);
    });
  }

  for (const [title, type, bytes, error] of [
    ["is not from a node", "text/html", 0, /not a dnd peer port.*404/],
    ["is too large", RPC_CONTENT_TYPE, 100_000, /not a dnd peer port/],
    ["breaks off", RPC_CONTENT_TYPE, 1, /aborted/],
  ] as const) {
    it(`fails a call whose refusal ${title}`, async () => {
      server.on("request", ({ socket }, response) => {
        response.writeHead(404, { "Content-Type": type }).flushHeaders();
        response.write(Buffer.alloc(bytes), () => socket.end());
      });
      await assert.rejects(send(), error);
    });
  }

  it("matches concurrent calls with their replies over a few WebSockets", async () => {
    acceptUpgrades();
    const texts = Array.from({ length: 100 }, (_, index) => String(index));
    expect(await Promise.all(texts.map((text) => send(text)))).to.deep.equal(texts);
    expect(sockets).to.have.length(MAX_CONNECTIONS.prompt);
  });

  it("abandons a handshake that gets no response", async () => {
    const controller = new AbortController();
    server.on("upgrade", (_request, socket) => {
      socket.resume();
      controller.abort();
    });
    await assert.rejects(send("", controller), { name: "AbortError" });
    await until("the connection is closed", () => sockets.every(({ readable }) => !readable));
  });

  describe("with an open connection", () => {
    beforeEach(async () => {
      acceptUpgrades();
      await send();
    });

    it("does not take the reply to a cancelled call for the next one", async () => {
      const controller = new AbortController();
      handle = (lateEcho) => {
        controller.abort();
        handle = (echo) => {
          lateEcho();
          echo();
        };
      };
      await assert.rejects(send("first", controller), { name: "AbortError" });
      expect(await send("second")).to.equal("second");
    });

    it("repeats a call whose idle connection was closed", async () => {
      disconnect();
      expect(await send("again")).to.equal("again");
    });

    it("reports a call as undelivered only if the peer cannot have received it", async () => {
      handle = crash;
      await assert.rejects(send(), (error: DndError) => error.outcome !== "not-applied");
      await assert.rejects(send(), { outcome: "not-applied" });
    });

    it("fails running and waiting calls when it is closed", async () => {
      handle = () => client.close();
      await Promise.all(Array.from({ length: 100 }, () => assert.rejects(send())));
    });
  });
});
