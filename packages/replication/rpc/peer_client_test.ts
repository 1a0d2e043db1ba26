import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { buffer } from "node:stream/consumers";
import type { DndError } from "@dnd/api";
import { install } from "@sinonjs/fake-timers";
import { expect } from "chai";
import { WebSocketServer } from "ws";
import { patiently, until } from "../_test_utils.ts";
import { MAX_CONNECTIONS_PER_PEER } from "./dial.ts";
import { PeerClient } from "./peer_client.ts";
import { decodeCall, encodeReply } from "./websocket.ts";
import { UPGRADE_RETRY_MS } from "./websocket_client.ts";

describe("PeerClient", () => {
  let server: Server;
  let client: PeerClient;
  let address: string;
  let sockets: Socket[];
  /** How each request has arrived. */
  let arrivals: string[];
  let handle: (echo: () => void) => void;

  // At first the peer is of a release that knows only HTTP requests.
  beforeEach(async () => {
    sockets = [];
    arrivals = [];
    handle = (echo) => echo();
    server = createServer((request, response) => {
      if (request.method === "POST") {
        arrivals.push("HTTP");
        void buffer(request).then((body) => handle(() => response.end(body)));
      } else {
        arrivals.push("refused");
        response.writeHead(404).end();
      }
    });
    server.on("connection", (socket) => sockets.push(socket));
    await once(server.listen(0, "127.0.0.1"), "listening");
    address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    client = new PeerClient({ cluster: "dnd", id: "a", psks: [] });
  });

  afterEach(() => {
    client.close();
    crash();
  });

  function acceptUpgrades(): void {
    new WebSocketServer({ server }).on("connection", (webSocket) => {
      webSocket.on("message", (message: Buffer) => {
        arrivals.push("WebSocket");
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

  async function send(text = "", { signal } = patiently()): Promise<string> {
    const request = { name: "Read", body: Buffer.from(text), signal } as const;
    return Buffer.from(await client.send({ id: "b", address, isAlive: true }, request)).toString();
  }

  it("sends HTTP requests to an older peer, until that peer is upgraded", async () => {
    const clock = install({ toFake: ["performance"] });
    try {
      await send();
      await send();
      acceptUpgrades();
      clock.tick(UPGRADE_RETRY_MS);
      await send();
    } finally {
      clock.uninstall();
    }
    expect(arrivals).to.deep.equal(["refused", "HTTP", "HTTP", "WebSocket"]);
  });

  it("returns to HTTP requests when a peer is downgraded", async () => {
    acceptUpgrades();
    await send();
    server.removeAllListeners("upgrade");
    disconnect();
    await send();
    expect(arrivals).to.deep.equal(["WebSocket", "refused", "HTTP"]);
  });

  it("matches concurrent calls with their replies over a few WebSockets", async () => {
    acceptUpgrades();
    const texts = Array.from({ length: 100 }, (_, index) => String(index));
    expect(await Promise.all(texts.map((text) => send(text)))).to.deep.equal(texts);
    expect(sockets).to.have.length(MAX_CONNECTIONS_PER_PEER);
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

  for (const [title, prepare] of Object.entries({ WebSockets: acceptUpgrades, HTTP: () => {} })) {
    describe(`over ${title}`, () => {
      beforeEach(async () => {
        prepare();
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
        await Promise.all(Array.from({ length: 20 }, () => assert.rejects(send())));
      });
    });
  }
});
