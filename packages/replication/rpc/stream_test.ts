import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import net, { type Socket } from "node:net";
import { mock } from "node:test";
import { DndError } from "@dnd/api";
import { RPC_STREAM_PATH, type RpcName } from "@dnd/protocol";
import { expect } from "chai";
import { WebSocket } from "ws";
import { blackhole, patiently, until } from "../_test_utils.ts";
import type { RejectionReason } from "../events.ts";
import { type ConnectionLimits, ConnectionTable } from "./connection_table.ts";
import { MAX_STREAM_CALLS, MAX_STREAM_REQUEST_BYTES, MAX_STREAM_RESPONSE_BYTES } from "./frames.ts";
import { RpcClient } from "./rpc_client.ts";
import { RpcServer } from "./rpc_server.ts";
import type { RpcHandler } from "./transport.ts";
import { ReusedConnectionError } from "./websocket_client.ts";

const HOST = "127.0.0.1";
/** The test vector of SPEC.md. */
const READ_FRAME = "00000007 00000008 04 52656164 0a0161";

const hex = (text: string) => Buffer.from(text.replaceAll(" ", ""), "hex");

describe("A stream", () => {
  const identity = { cluster: "dnd", id: "a", psks: [] };
  let server: RpcServer;
  let client: RpcClient;
  let address: string;
  let handle: RpcHandler;
  let rejections: RejectionReason[];
  let countConnections: () => number;

  async function start(limits: Partial<ConnectionLimits> = {}): Promise<void> {
    const additions = mock.method(ConnectionTable.prototype, "add").mock;
    countConnections = () => additions.callCount();
    rejections = [];
    handle = async (_name, body) => body;
    const onRejection = (reason: RejectionReason) => rejections.push(reason);
    server = new RpcServer(identity, (name, body) => handle(name, body), { limits, onRejection });
    client = new RpcClient(identity);
    address = `${HOST}:${await server.listen(0, HOST)}`;
  }

  afterEach(async () => {
    mock.reset();
    client.close();
    await server.close();
  });

  function send(
    name: RpcName,
    body = Buffer.of(1),
    { id = "a", signal = patiently().signal } = {},
  ) {
    return client.send({ id, address, isAlive: true }, { name, body, signal, isSmall: true });
  }

  /** Opens a stream as a tool would. */
  async function open(): Promise<{ webSocket: WebSocket; socket: Socket }> {
    const headers = { "Dnd-Cluster": "dnd", "Dnd-To": "a" };
    const webSocket = new WebSocket(`ws://${address}${RPC_STREAM_PATH}`, { headers });
    const upgraded = once(webSocket, "upgrade") as Promise<[{ socket: Socket }]>;
    await once(webSocket, "open");
    return { webSocket: webSocket.on("error", () => {}), socket: (await upgraded)[0].socket };
  }

  it("answers the frame of the specification", async () => {
    await start();
    const { webSocket } = await open();

    webSocket.send(hex(READ_FRAME));

    expect((await once(webSocket, "message"))[0]).to.deep.equal(hex("00000007 00000004 00 0a0161"));
  });

  it("carries the calls of one turn in one frame, and their replies in another", async () => {
    await start();
    await send("Read");
    const frames = mock.method(WebSocket.prototype, "send").mock;
    const bodies = [randomBytes(1), randomBytes(300), randomBytes(20)];

    expect(await Promise.all(bodies.map((body) => send("Paxos", body)))).to.deep.equal(bodies);

    expect([frames.callCount(), countConnections()]).to.deep.equal([2, 1]);
  });

  it("gives each of a burst of calls its own reply or error, in any order", async () => {
    await start();
    handle = async (_name, body) => {
      await new Promise((resolve) => setTimeout(resolve, Math.random() * 5));
      assert.ok(body.length % 7 !== 0, new DndError("unavailable", "No"));
      return body;
    };
    const bodies = Array.from({ length: 300 }, (_, index) => randomBytes(1 + index * 200));

    const replies = bodies.map((body) => send("Paxos", body).catch(({ code }: DndError) => code));

    const expected = bodies.map((body) => (body.length % 7 === 0 ? "unavailable" : body));
    assert.deepEqual(await Promise.all(replies), expected);
    expect([rejections, countConnections()]).to.deep.equal([[], 1]);
  });

  it("does not repeat a call that was aborted with the error of a lost connection", async () => {
    await start();
    handle = () => blackhole();
    const controller = new AbortController();
    const reason = new ReusedConnectionError("The connection of another call was lost");

    const reply = send("Read", Buffer.of(1), { signal: controller.signal });
    controller.abort(reason);

    await assert.rejects(reply, (error) => error === reason);
  });

  it("answers a lookup while a write waits for the disk", async () => {
    await start();
    handle = async (name, body) => (name === "Read" ? body : blackhole());
    void Promise.allSettled([send("Replicate")]);

    expect(await send("Read")).to.deep.equal(Buffer.of(1));
  });

  for (const [part, requestBytes, responseBytes] of [
    ["request", MAX_STREAM_REQUEST_BYTES + 1, 1],
    ["response", 1, MAX_STREAM_RESPONSE_BYTES + 1],
  ] as const) {
    it(`leaves a large ${part} to another connection`, async () => {
      await start();
      await send("Read");
      handle = async () => Buffer.alloc(responseBytes);

      expect(await send("Paxos", Buffer.alloc(requestBytes))).to.have.length(responseBytes);
      expect(countConnections()).to.equal(2);
    });
  }

  it("is replaced once a call has timed out, and repeats only the others", async () => {
    await start();
    await send("Read");
    const received: RpcName[] = [];
    handle = async (name, body) => (received.push(name) <= 2 ? blackhole() : body);
    const controller = new AbortController();
    const expired = send("Replicate", Buffer.of(), controller);
    const other = send("Paxos");
    await until("both calls have arrived", () => received.length === 2);

    controller.abort(new DndError("timeout", "Silent"));

    await assert.rejects(expired, { code: "timeout" });
    await other;
    expect(received).to.deep.equal(["Replicate", "Paxos", "Paxos"]);
  });

  it("repeats a call each time that another one has timed out", async () => {
    await start();
    await send("Read");
    let readCount = 0;
    handle = async (name, body) => (name === "Read" && ++readCount === 3 ? body : blackhole());
    const controllers = [new AbortController(), new AbortController()];
    void Promise.allSettled(controllers.map((each) => send("Replicate", Buffer.of(), each)));
    const read = send("Read").catch((error: unknown) => error);

    for (const [position, controller] of controllers.entries()) {
      await until("the lookup has arrived", () => readCount > position);
      controller.abort(new DndError("timeout", "Silent"));
    }

    expect(await read).to.deep.equal(Buffer.of(1));
  });

  it("fails every call with the refusal of its handshake", async () => {
    await start();
    const calls = [1, 2].map(() => send("Read", Buffer.of(), { id: "b" }));

    await Promise.all(calls.map((call) => assert.rejects(call, { code: "wrong-node" })));
  });

  it("does not report a write that it has sent as undelivered", async () => {
    await start();
    await send("Read");
    handle = () => server.close().then(blackhole);

    await assert.rejects(send("Replicate"), (error: DndError) => error.outcome === undefined);
  });

  it("does not report a call as undelivered if only its response was too large", async () => {
    await start();
    await send("Read");
    handle = async () => Buffer.alloc(MAX_STREAM_RESPONSE_BYTES + 1);
    const refusal = Object.assign(new Error("ECONNREFUSED"), { syscall: "connect" });
    mock.method(net, "connect", () => {
      throw refusal;
    });

    await assert.rejects(send("Paxos"), (error: DndError) => error.outcome === undefined);
  });

  for (const [input, frame, reason] of [
    ["an empty frame", hex(""), "invalid-request"],
    ["a truncated header", hex("00000007 0000"), "invalid-request"],
    ["a truncated part", hex("00000007 ffffffff 04"), "invalid-request"],
    ["text", "a", "invalid-request"],
    ["too large a frame", Buffer.alloc(1024 * 1024), "invalid-request"],
    ["too many calls", hex(READ_FRAME.repeat(MAX_STREAM_CALLS + 2)), "pipelining"],
  ] as const) {
    it(`is closed after ${input}`, async () => {
      await start();
      handle = blackhole;
      const { webSocket } = await open();

      webSocket.send(frame);

      await once(webSocket, "close");
      expect(rejections).to.deep.equal([reason]);
    });
  }

  it("counts unfinished frames against the memory of the port", async () => {
    await start({ maxBytes: 300_000 });
    for (const { socket } of [await open(), await open()]) {
      socket.write(Buffer.concat([hex("82ff 0000000000040000 00000000"), Buffer.alloc(200_000)]));
    }

    await until("one of them is closed", () => rejections.includes("byte-budget"));
  });

  it("is closed as idle, and not as stuck, once its calls have ended", async () => {
    await start({ idleMs: 200, requestMs: 100_000 });
    await Promise.all([1, 200, 65_000].map((bytes) => send("Paxos", Buffer.alloc(bytes))));

    await until("the connection is closed", () => !client.isConnectedTo("a"));
    expect(rejections).to.deep.equal([]);
    expect(await send("Read")).to.deep.equal(Buffer.of(1));
  });
});
