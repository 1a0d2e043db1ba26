import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import http, { type IncomingMessage } from "node:http";
import https from "node:https";
import { connect, type Socket } from "node:net";
import { buffer } from "node:stream/consumers";
import { decode, Keyring, type Psk, rpcPath } from "@dnd/protocol";
import { expect } from "chai";
import { blackhole, patiently, until } from "../_test_utils.ts";
import type { RejectionReason } from "../events.ts";
import type { ConnectionLimits } from "./connection_table.ts";
import { RpcClient } from "./rpc_client.ts";
import { RpcServer } from "./rpc_server.ts";
import type { RpcHandler } from "./transport.ts";
import { clientTlsOptions } from "./websocket_client.ts";

const HOST = "127.0.0.1";
const MIB = 1024 * 1024;

interface Setup {
  psks?: readonly Psk[];
  handler?: RpcHandler;
}

function requestHead(contentLength: number): string {
  const headers = ["Host: a", "Dnd-Cluster: dnd", "Dnd-To: a", `Content-Length: ${contentLength}`];
  return `POST ${rpcPath("Repair")} HTTP/1.1\r\n${headers.join("\r\n")}\r\n\r\n`;
}

describe("the limits of the peer port", () => {
  let server: RpcServer;
  let client: RpcClient;
  let key: Psk | undefined;
  let port: number;
  let rejections: RejectionReason[];
  const sockets: Socket[] = [];

  async function start(limits: Partial<ConnectionLimits>, setup: Setup = {}): Promise<void> {
    const { psks = [], handler = async () => new Uint8Array() } = setup;
    const identity = { cluster: "dnd", id: "a", psks };
    rejections = [];
    const onRejection = (reason: RejectionReason) => rejections.push(reason);
    server = new RpcServer(identity, handler, { limits, onRejection });
    client = new RpcClient(identity);
    key = psks[0];
    port = await server.listen(0, HOST);
  }

  afterEach(async () => {
    client.close();
    await server.close();
    for (const socket of sockets.splice(0)) {
      socket.destroy();
    }
  });

  /** Opens a socket that sends some text, and then neither reads nor closes. */
  async function stall(text = ""): Promise<void> {
    const socket = connect({ host: HOST, port, allowHalfOpen: true });
    sockets.push(socket);
    await once(socket, "connect");
    // The server is expected to reset the connection.
    socket.on("error", () => {}).write(text);
  }

  function send(bytes = 0): Promise<Uint8Array> {
    const peer = { id: "a", address: `${HOST}:${port}`, isAlive: true };
    return client.send(peer, { name: "Repair", body: Buffer.alloc(bytes), ...patiently() });
  }

  /** Like `send`, but without a WebSocket. Resolves to "ok" or the code of the refusal. */
  async function post(bytes = 0): Promise<string> {
    const headers = { "Dnd-Cluster": "dnd", "Dnd-To": "a" };
    const options = { host: HOST, port, method: "POST", path: rpcPath("Repair"), headers };
    const request =
      key === undefined
        ? http.request(options)
        : https.request({ ...clientTlsOptions(key), ...options });
    request.end(Buffer.alloc(bytes));
    const [response] = (await once(request, "response")) as [IncomingMessage];
    const body = await buffer(response);
    return response.statusCode === 200 ? "ok" : decode("RpcError", body).code;
  }

  const untilRejected = (reason: RejectionReason) =>
    until(`a rejection for ${reason}`, () => rejections.includes(reason));

  const { psks: keys } = Keyring.parse(randomBytes(32).toString("base64"));
  for (const [mode, psks] of Object.entries({ "with keys": keys, "without keys": [] })) {
    it(`lets a member in although idle sockets fill the port, ${mode}`, async () => {
      await start({ maxOnProbation: 5, probationMs: 60_000 }, { psks });
      for (let count = 0; count < 10; count++) {
        await stall();
      }

      await send();
      expect(rejections).to.deep.equal(Array(6).fill("connection-limit"));
      expect(await post()).to.equal("ok");
    });

    it(`closes a connection that sends no request, ${mode}`, async () => {
      await start({ probationMs: 20 }, { psks });
      await stall();
      await untilRejected("timeout");
    });
  }

  it("closes a connection that does not read its response", async () => {
    await start(
      { requestMs: 50, probationMs: 600_000 },
      { handler: async () => Buffer.alloc(32 * MIB) },
    );
    await stall(requestHead(0));
    await untilRejected("timeout");
  });

  it("closes a connection that pipelines requests", async () => {
    let calls = 0;
    await start({}, { handler: async () => Uint8Array.of(++calls) });
    await stall(requestHead(0).repeat(100));

    await untilRejected("pipelining");
    expect(calls).to.be.at.most(2);
  });

  it("takes the byte budget from a stalled body", async () => {
    await start({ maxBytes: MIB, probationMs: 600_000 });
    await stall(requestHead(MIB) + "x".repeat(0.75 * MIB));

    await until("the stalled body is evicted", async () => {
      // Either transfer may be the older one at first.
      await send(MIB / 2).catch(() => undefined);
      return rejections.includes("byte-budget");
    });
    await send(MIB / 2);
  });

  it("refuses a request while running handlers hold the byte budget", async () => {
    let calls = 0;
    const handler = () => {
      calls++;
      return blackhole();
    };
    await start({ maxBytes: 20_000 }, { handler });
    await stall(requestHead(0));
    await until("the handler runs", () => calls === 1);

    await assert.rejects(send(), { code: "overloaded" });
    expect(await post()).to.equal("overloaded");
  });

  it("releases the byte budget after each response", async () => {
    await start({ maxBytes: MIB });
    for (let count = 0; count < 5; count++) {
      await send(MIB / 2);
      expect(await post(MIB / 2)).to.equal("ok");
    }
    expect(rejections).to.deep.equal([]);
  });

  it("refuses a body that is declared too large without reading it", async () => {
    await start({});
    await stall(requestHead(25 * MIB));
    await untilRejected("invalid-request");
  });
});
