// The receiver's end of a stream (frames.ts). Each call is an exchange of the `ConnectionTable`, as
// on a connection of its own, and so is a frame that has only partly arrived.
import type { Socket } from "node:net";
import { setImmediate } from "@dnd/async";
import type { WebSocket } from "ws";
import { type Exchange, overloadedError } from "./connection_table.ts";
import {
  forEachPart,
  MAX_STREAM_CALLS,
  MAX_STREAM_RESPONSE_BYTES,
  type Part,
  STATUS,
  takeFrame,
} from "./frames.ts";
import { decodeCall, NOTICES } from "./websocket.ts";
import { MAX_FRAME_HEADER_BYTES, type Service } from "./websocket_server.ts";

const SUCCESS = Uint8Array.of(STATUS.success);
const FAILURE = Uint8Array.of(STATUS.failure);
const TOO_LARGE = Uint8Array.of(STATUS.tooLarge);

interface ReplyPart extends Part {
  exchange: Exchange;
}

export function serveStream(webSocket: WebSocket, socket: Socket, service: Service): void {
  const { connections } = service;
  const replies: ReplyPart[] = [];
  /** What `ws` holds of the next frame, or a few bytes less. */
  let bufferedBytes = 0;
  let arriving: Exchange | undefined;
  const closeAsInvalid = () => connections.reject(socket, "invalid-request");

  /** Runs after `ws` has parsed a chunk. */
  function chargeRest(): void {
    bufferedBytes = Math.max(bufferedBytes, 0);
    if (bufferedBytes > 0) {
      arriving ??= connections.begin(socket);
      if (arriving !== undefined && !connections.charge(arriving, bufferedBytes - arriving.bytes)) {
        connections.reject(socket, "overloaded");
      }
    }
  }

  function receive(frame: Buffer, isBinary: boolean): void {
    bufferedBytes -= MAX_FRAME_HEADER_BYTES + frame.length;
    if (arriving !== undefined) {
      connections.end(arriving);
      arriving = undefined;
    }

    try {
      forEachPart(isBinary ? frame : Buffer.of(), start);
    } catch {
      // The error only says that the frame is malformed, which the rejection records.
      closeAsInvalid();
    }
  }

  function start(id: number, message: Buffer): void {
    const exchange = socket.destroyed ? undefined : connections.begin(socket);
    if (exchange !== undefined) {
      void answer(id, message, exchange);
    }
  }

  async function answer(id: number, message: Buffer, exchange: Exchange): Promise<void> {
    let reply: ReplyPart;
    try {
      if (!connections.charge(exchange, message.length)) {
        throw overloadedError();
      }
      const body = await service.execute(decodeCall(message), exchange);
      reply =
        body.length > MAX_STREAM_RESPONSE_BYTES
          ? { id, prefix: TOO_LARGE, body: new Uint8Array(), exchange }
          : { id, prefix: SUCCESS, body, exchange };
    } catch (error) {
      reply = { id, prefix: FAILURE, body: service.refuse(error), exchange };
    }
    if (replies.push(reply) === 1) {
      setImmediate(flush);
    }
  }

  function flush(): void {
    const exchanges = replies.map(({ exchange }) => exchange);
    const endAll = () => exchanges.forEach((exchange) => connections.end(exchange));
    while (replies.length > 0) {
      const frame = takeFrame(replies);
      webSocket.send(frame, replies.length === 0 ? endAll : undefined);
    }
  }

  const notify = (notice: keyof typeof NOTICES) => {
    // Skip the notice if earlier output is unsent, or notices would pile up for a stalled caller.
    if (webSocket.bufferedAmount === 0) {
      webSocket.pong(NOTICES[notice]);
    }
  };
  connections.upgrade(socket, notify, MAX_STREAM_CALLS);
  socket.prependListener("data", (chunk: Buffer) => (bufferedBytes += chunk.length));
  socket.on("data", chargeRest);
  webSocket.on("message", receive).on("error", closeAsInvalid);
  webSocket.on("ping", closeAsInvalid).on("pong", closeAsInvalid);
}
