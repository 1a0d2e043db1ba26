import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { mock } from "node:test";
import { DndError } from "@dnd/api";
import { performance, sleep } from "@dnd/async";
import { Keyring } from "@dnd/protocol";
import { expect } from "chai";
import { blackhole, until } from "../_test_utils.ts";
import type { ConnectionLimits } from "./connection_table.ts";
import { RpcClient } from "./rpc_client.ts";
import { RpcServer } from "./rpc_server.ts";
import type { RpcHandler, TransportRequest } from "./transport.ts";

const HOST = "127.0.0.1";
const TICK_MS = 10;

/** Takes any amount of data at once, as a large send buffer does, and passes it on slowly. */
class BufferingProxy {
  bytesPerTick = Infinity;
  connectionCount = 0;
  targetPort = 0;
  readonly server = createServer((caller) => {
    const receiver = connect(this.targetPort, HOST);
    this.connectionCount++;
    this.#forward(caller, receiver);
    this.#forward(receiver, caller);
  });
  readonly #timers: NodeJS.Timeout[] = [];
  readonly #sockets: Socket[] = [];

  dropConnections(): void {
    this.#timers.forEach(clearInterval);
  }

  close(): void {
    this.dropConnections();
    this.server.close();
    this.#sockets.forEach((socket) => socket.destroy());
  }

  #forward(from: Socket, to: Socket): void {
    let queued = Buffer.of();
    // Either end may reset its connection.
    this.#sockets.push(from.setNoDelay().on("error", () => {}));
    from.on("data", (chunk: Buffer) => (queued = Buffer.concat([queued, chunk])));
    const passOn = () => {
      if (from.destroyed) {
        to.destroy();
      } else if (queued.length > 0) {
        to.write(queued.subarray(0, this.bytesPerTick));
        queued = queued.subarray(this.bytesPerTick);
      }
    };
    this.#timers.push(setInterval(passOn, TICK_MS));
  }
}

const { psks: keys } = Keyring.parse(randomBytes(32).toString("base64"));
for (const [mode, psks] of Object.entries({ "with keys": keys, "without keys @slow": [] })) {
  describe(`WebSocketPool, ${mode}`, () => {
    let server: RpcServer;
    let client: RpcClient;
    let proxy: BufferingProxy;
    let handle: RpcHandler;

    async function start(limits: Partial<ConnectionLimits> = {}): Promise<void> {
      const identity = { cluster: "dnd", id: "a", psks };
      handle = async (_name, body) => body;
      server = new RpcServer(identity, (name, body) => handle(name, body), { limits });
      client = new RpcClient(identity);
      proxy = new BufferingProxy();
      proxy.targetPort = await server.listen(0, HOST);
      await once(proxy.server.listen(0, HOST), "listening");
    }

    afterEach(async () => {
      mock.reset();
      client.close();
      proxy.close();
      await server.close();
    });

    /** Sends a call that times out after a silence, as a link does. */
    function send(request: Partial<TransportRequest> = {}, timeoutMs = 20_000) {
      const { port } = proxy.server.address() as AddressInfo;
      const peer = { id: "a", address: `${HOST}:${port}`, isAlive: true };
      const controller = new AbortController();
      const timer = setTimeout(
        () => controller.abort(new DndError("timeout", "Silent")),
        timeoutMs,
      );
      const onProgress = () => {
        timer.refresh();
        request.onProgress?.();
      };
      const options = { signal: controller.signal, onProgress };
      return client
        .send(peer, { name: "Paxos", body: Buffer.of(), ...request, ...options })
        .finally(() => clearTimeout(timer));
    }

    const sendMany = (count: number, request?: Partial<TransportRequest>) =>
      Promise.all(Array.from({ length: count }, () => send(request)));

    for (const [connection, isSmall] of [
      ["a connection", false],
      ["the stream", true],
    ] as const) {
      it(`lets a message on ${connection} outlast every time limit while it moves @slow`, async () => {
        await start({ probationMs: 1_000, requestMs: 1_000, idleMs: isSmall ? 60_000 : 1_000 });
        // Even one TLS record takes longer than the limits.
        proxy.bytesPerTick = 100;
        const body = randomBytes(20_000);

        expect(await send({ body, isSmall }, 1_000)).to.deep.equal(body);
        await send({ isSmall });
        expect(proxy.connectionCount).to.equal(1);
      });
    }

    it("repeats the calls of a dropped stream on one new stream", async () => {
      await start();
      await sendMany(5, { isSmall: true });
      proxy.dropConnections();

      await sendMany(5, { isSmall: true });

      // The second connection is that of the check.
      expect(proxy.connectionCount).to.equal(3);
    });

    for (const [behavior, handshakeMs, progressCount] of [
      ["restarts a call's timeout after a slow handshake", 1_500, 1],
      ["reports no progress for a quick handshake", 100, 0],
    ] as const) {
      it(behavior, async () => {
        await start();
        let now = performance.now();
        mock.method(performance, "now", () => now);
        proxy.server.once("connection", () => (now += handshakeMs));
        const onProgress = mock.fn();

        await send({ onProgress });
        expect(onProgress.mock.callCount()).to.equal(progressCount);
      });
    }

    it("times out a transfer that stops @slow", async () => {
      await start();
      proxy.bytesPerTick = 1_000;
      const sent = send({ body: Buffer.alloc(1_000_000) }, 1_000);
      await sleep(500);
      proxy.dropConnections();
      await assert.rejects(sent, { code: "timeout" });
    });

    it("repeats the calls on dropped connections, and replaces the idle ones too", async () => {
      await start();
      await Promise.all([
        sendMany(5),
        sendMany(5, { isPaced: true }),
        send({ name: "AwaitHints" }),
      ]);
      proxy.dropConnections();

      await Promise.all([send(), send({ name: "AwaitHints" })]);
      const before = proxy.connectionCount;
      await send({ isPaced: true });

      // A dead connection would have taken another one for its check.
      expect(proxy.connectionCount).to.equal(before + 1);
    });

    it("uses a new connection after a timeout @slow", async () => {
      await start();
      await sendMany(5);
      proxy.dropConnections();
      proxy.bytesPerTick = 0;
      await assert.rejects(send({}, 5_000), { code: "timeout" });

      proxy.bytesPerTick = Infinity;
      const before = proxy.connectionCount;
      await send();
      expect(proxy.connectionCount).to.equal(before + 1);
    });

    it("keeps its connections if a handler times out or a caller cancels @slow", async () => {
      await start();
      await sendMany(5);
      handle = blackhole;
      await Promise.all([50, 4_000].map((ms) => assert.rejects(send({}, ms), { code: "timeout" })));

      handle = async (_name, body) => body;
      await sendMany(3);
      expect(proxy.connectionCount).to.equal(5);
    });

    it("opens one connection to a stalled peer, and repeats no call @slow", async () => {
      await start();
      await sendMany(10);
      handle = (name, body) => sleep(name === "Read" ? 0 : 1_000).then(() => body);
      proxy.bytesPerTick = 0;
      const sent = sendMany(10);
      await sleep(2_000);
      proxy.bytesPerTick = Infinity;

      await sent;
      expect(proxy.connectionCount).to.equal(11);
    });

    it("keeps an open connection for a vote, however many other calls wait", async () => {
      await start();
      await send();
      let waitingCount = 0;
      handle = async (name, body) => (name === "Paxos" ? body : new Promise(() => waitingCount++));
      void Promise.allSettled([
        sendMany(50, { name: "Repair", isPaced: true }),
        sendMany(50, { name: "AwaitHints" }),
        sendMany(50, { name: "List" }),
      ]);
      await until("the lanes are full", () => waitingCount === 24);

      await send();
      expect(proxy.connectionCount).to.equal(25);
    });
  });
}
