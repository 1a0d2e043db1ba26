import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import http, { type IncomingMessage } from "node:http";
import https from "node:https";
import type { Socket } from "node:net";
import { buffer } from "node:stream/consumers";
import { decode, Keyring, RPC_WEBSOCKET_PATH, type RpcName } from "@dnd/protocol";
import { expect } from "chai";
import { blackhole, patiently, until } from "../_test_utils.ts";
import type { RejectionReason } from "../events.ts";
import { RPCS } from "./catalog.ts";
import type { ConnectionLimits } from "./connection_table.ts";
import { RpcClient } from "./rpc_client.ts";
import { RpcServer } from "./rpc_server.ts";
import type { RpcHandler } from "./transport.ts";
import { encodeCall } from "./websocket.ts";
import { clientTlsOptions } from "./websocket_client.ts";

const HOST = "127.0.0.1";
const MIB = 1024 * 1024;
const HANDSHAKE = {
  Connection: "Upgrade",
  Upgrade: "websocket",
  "Sec-WebSocket-Version": "13",
  "Sec-WebSocket-Key": randomBytes(16).toString("base64"),
  "Dnd-Cluster": "dnd",
  "Dnd-To": "a",
};

const hex = (text: string) => Buffer.from(text.replaceAll(" ", ""), "hex");
const generateKeys = () => Keyring.parse(randomBytes(32).toString("base64")).psks;

/** A binary frame with a `Repair` call, which may announce more bytes than it has. */
function frame(bodyBytes = 0, missingBytes = 0): Buffer {
  const message = encodeCall("Repair", Buffer.alloc(bodyBytes));
  const header = hex("82ff 0000000000000000 00000000");
  header.writeUInt32BE(message.length + missingBytes, 6);
  return Buffer.concat([header, message]);
}

for (const [mode, psks] of Object.entries({ "with keys": generateKeys(), "without keys": [] })) {
  describe(`WebSockets on the peer port, ${mode}`, () => {
    let server: RpcServer;
    let client: RpcClient;
    let port: number;
    let clusterIds: { server: string; client: string };
    let rejections: RejectionReason[];
    let senders: (string | undefined)[];
    const sockets: Socket[] = [];

    async function start(
      limits: Partial<ConnectionLimits> = {},
      respond?: () => Promise<Uint8Array>,
    ) {
      clusterIds = { server: "ours", client: "ours" };
      rejections = [];
      senders = [];
      const handler: RpcHandler = async (_name, body, senderId) => {
        senders.push(senderId);
        return respond?.() ?? body;
      };
      const identity = { cluster: "dnd", id: "a", psks, clusterId: () => clusterIds.server };
      server = new RpcServer(identity, handler, {
        limits: { probationMs: 600_000, requestMs: 600_000, ...limits },
        onRejection: (reason) => rejections.push(reason),
      });
      client = new RpcClient({ ...identity, id: "b", clusterId: () => clusterIds.client });
      port = await server.listen(0, HOST);
    }

    afterEach(async () => {
      client.close();
      await server.close();
      sockets.splice(0).forEach((socket) => socket.destroy());
    });

    function handshake({ path = RPC_WEBSOCKET_PATH, headers = {} } = {}): http.ClientRequest {
      const options = {
        host: HOST,
        port,
        path,
        agent: false,
        headers: { ...HANDSHAKE, ...headers },
      };
      const [key] = psks;
      return key === undefined
        ? http.get(options)
        : https.get({ ...clientTlsOptions(key), ...options });
    }

    /** Opens a WebSocket that sends some bytes, and does not read. */
    async function upgrade(...chunks: Buffer[]): Promise<Socket> {
      const [, socket] = (await once(handshake(), "upgrade")) as [unknown, Socket];
      sockets.push(socket);
      // The server is expected to reset the connection.
      socket.on("error", () => {}).write(Buffer.concat(chunks));
      return socket;
    }

    function send(bytes = 0, name: RpcName = "Repair"): Promise<Uint8Array> {
      const peer = { id: "a", address: `${HOST}:${port}`, isAlive: true };
      return client.send(peer, { name, body: Buffer.alloc(bytes), ...patiently() });
    }

    const untilRejected = (reason: RejectionReason) =>
      until(`a rejection for ${reason}`, () => rejections.includes(reason));

    it("answers the documented message", async () => {
      await start();
      const socket = await upgrade(hex("8288 00000000 04 52656164 0a0161"));
      await until(
        "the reply has arrived",
        () => socket.read(0) === null && socket.readableLength > 5,
      );
      expect(socket.read()).to.deep.equal(hex("8204 00 0a0161"));
    });

    const refusals = [
      { code: "browser-request", headers: { Origin: "http://evil.example" } },
      { code: "wrong-cluster", headers: { "Dnd-Cluster-Id": "theirs" } },
      { code: "wrong-node", headers: { "Dnd-To": "b" } },
      { code: "unsupported-version", path: "/dnd.v2.PeerService" },
      { code: "unknown-rpc", path: "/" },
    ];
    for (const { code, ...options } of refusals) {
      it(`refuses an upgrade with ${code}`, async () => {
        await start();
        const [response] = (await once(handshake(options), "response")) as [IncomingMessage];
        expect(decode("RpcError", await buffer(response))).to.include({ code });
      });
    }

    it("declines compression", async () => {
      await start();
      const headers = { "Sec-WebSocket-Extensions": "permessage-deflate" };
      const [response] = (await once(handshake({ headers }), "upgrade")) as [IncomingMessage];
      response.socket.destroy();
      expect(response.headers).not.to.have.property("sec-websocket-extensions");
    });

    for (const side of ["server", "client"] as const) {
      it(`refuses the next call after the ${side} has moved to another cluster`, async () => {
        await start();
        await send();
        clusterIds[side] = "theirs";
        await assert.rejects(send(), { code: "wrong-cluster" });
      });
    }

    it("names the sender of every call, so that a departed member can be refused", async () => {
      await start();
      await send();
      await send();
      expect(senders).to.deep.equal(["b", "b"]);
    });

    it("keeps upgraded connections on probation, where they displace no member", async () => {
      await start({ maxOnProbation: 2 });
      await send();
      for (let count = 0; count < 5; count++) {
        await upgrade();
      }
      await send();
      expect(rejections).to.deep.equal(Array(3).fill("connection-limit"));
    });

    it("times a request from its first byte", async () => {
      await start({ requestMs: 100, idleMs: 600_000 });
      const socket = await upgrade(frame());
      await once(socket, "data");
      socket.write(hex("82"));
      await untilRejected("timeout");
    });

    it("closes a connection that does not read its response", async () => {
      await start({ requestMs: 50 }, async () => Buffer.alloc(32 * MIB));
      await upgrade(frame());
      await untilRejected("timeout");
    });

    it("closes a connection whose request only trickles", async () => {
      await start({ probationMs: 300 });
      const socket = await upgrade(frame(0, MIB));
      await until("the connection is closed", () => {
        socket.write("x");
        return rejections.includes("timeout");
      });
    });

    it("accepts notices before the next call, but no more than the response justifies", async () => {
      await start();
      const notices = (count: number) => hex("8a80 00000000".repeat(count));
      const socket = await upgrade(frame(4_096));
      await once(socket, "data");
      socket.write(Buffer.concat([notices(4), frame(4_096)]));
      await until("the second call has run", () => senders.length === 2);
      expect(rejections).to.deep.equal([]);

      socket.write(notices(9));
      await untilRejected("invalid-request");
    });

    it("takes the byte budget from an unfinished message", async () => {
      await start({ maxBytes: MIB });
      await upgrade(frame(0.75 * MIB, 1));
      await upgrade(frame(0.75 * MIB, 1));
      await untilRejected("byte-budget");
    });

    it("stops reading a message for which the budget has no room", async () => {
      await start({ maxBytes: 20_000 }, blackhole);
      await upgrade(frame());
      await until("the handler runs", () => senders.length === 1);

      await assert.rejects(send(8_000), { code: "overloaded" });
      const socket = (await upgrade(frame(8_000, MIB))).resume();
      await until("the connection is closed", () => !socket.readable);
    });

    it("applies the size limit of each RPC", async () => {
      await start();
      await send(RPCS.Read.limits.bytes, "Read");
      await assert.rejects(send(RPCS.Read.limits.bytes + 1, "Read"), { code: "invalid-request" });
      await assert.rejects(send(25 * MIB), { code: "invalid-request" });
    });

    it("closes a connection that sends during a call", async () => {
      await start({}, blackhole);
      const socket = await upgrade(frame());
      await until("the handler runs", () => senders.length === 1);
      socket.write(frame());
      await untilRejected("pipelining");
    });

    const attacks: [string, RejectionReason, Buffer[]][] = [
      ["pipelined calls", "pipelining", Array<Buffer>(100).fill(frame())],
      ["an unfinished message behind a call", "pipelining", [frame(), frame(1_000, 1)]],
      ["a message that is declared too large", "invalid-request", [frame(0, 25 * MIB)]],
      ["an empty message", "invalid-request", [hex("8280 00000000")]],
      ["a truncated name", "invalid-request", [hex("8282 00000000 0452")]],
      ["text", "invalid-request", [hex("8185 00000000 0452656164")]],
      ["a compressed message", "invalid-request", [hex("c285 00000000 0452656164")]],
      ["fragments", "invalid-request", [hex("0280 00000000 0080 00000000")]],
      ["a ping", "invalid-request", [hex("8980 00000000"), frame()]],
      ["a pong", "invalid-request", [hex("8a80 00000000"), frame()]],
    ];
    for (const [title, reason, chunks] of attacks) {
      it(`runs no handler for ${title}`, async () => {
        await start();
        await upgrade(...chunks);
        await untilRejected(reason);
        await send();
        expect(senders).to.deep.equal(["b"]);
      });
    }

    if (psks.length > 0) {
      it("serves no call on an open connection after its key was removed", async () => {
        await start();
        await send();
        server.setKeys(generateKeys());
        await assert.rejects(send());
        expect(senders).to.have.length(1);
      });
    }
  });
}
