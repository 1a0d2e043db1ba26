// Serves calls on an upgraded connection, within the limits of the `ConnectionTable`.
//
// `ws` reports only whole messages, so callers could fill the memory with messages that they never
// finish. An exchange therefore starts with the first byte on the socket, and each chunk is charged
// before `ws` buffers it.
import { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { type WebSocket, WebSocketServer } from "ws";
import { type ConnectionTable, type Exchange, overloadedError } from "./connection_table.ts";
import {
  encodeReply,
  MAX_BODY_BYTES,
  MAX_PREFIX_BYTES,
  type Reply,
  WEBSOCKET_OPTIONS,
} from "./websocket.ts";

/** RFC 6455, section 5.2. */
const MAX_FRAME_HEADER_BYTES = 14;

interface Service {
  connections: ConnectionTable;
  /** Resolves to the encoded response to a message. */
  execute(message: Buffer, exchange: Exchange): Promise<Uint8Array>;
  /** Reports a failure, and returns its encoded `RpcError`. */
  refuse(error: unknown): Uint8Array;
}

/**
 * Some HTTP clients offer an upgrade to HTTP/2 with every POST. Node.js would pass those to the
 * `upgrade` listener without their bodies, and version 20 has no `shouldUpgradeCallback`.
 */
export class UpgradableRequest extends IncomingMessage {
  /** The constructor of the base class sets this before a private field would exist. */
  declare offersUpgrade: boolean;

  get upgrade(): boolean {
    return this.offersUpgrade && this.method !== "POST";
  }

  set upgrade(isOffered: boolean) {
    this.offersUpgrade = isOffered;
  }
}

/** Completes the handshake, and serves calls until the connection closes. */
export function acceptWebSocket(request: IncomingMessage, head: Buffer, service: Service): void {
  const { socket } = request;
  const server = new WebSocketServer({
    ...WEBSOCKET_OPTIONS,
    noServer: true,
    clientTracking: false,
    maxPayload: MAX_PREFIX_BYTES + MAX_BODY_BYTES,
  });
  server.handleUpgrade(request, socket, head, (webSocket) => serve(webSocket, socket, service));
}

function serve(webSocket: WebSocket, socket: Socket, service: Service): void {
  const { connections } = service;
  /** The exchange whose request is arriving. */
  let arriving: Exchange | undefined;
  let isExecuting = false;

  const isClosing = () => socket.destroyed || webSocket.isPaused;
  const closeAsInvalid = () => connections.reject(socket, "invalid-request");

  function chargeChunk(chunk: Buffer): void {
    if (isClosing()) {
      return;
    }
    if (isExecuting) {
      connections.reject(socket, "pipelining");
      return;
    }

    arriving ??= connections.begin(socket);
    if (arriving !== undefined && !connections.charge(arriving, chunk.length)) {
      // `ws` cannot skip the rest of a message, so the connection ends with the refusal.
      webSocket.pause();
      const body = service.refuse(overloadedError());
      webSocket.send(encodeReply({ isError: true, body }), () => socket.destroy());
    }
  }

  function receive(message: Buffer, isBinary: boolean): void {
    const exchange = arriving;
    arriving = undefined;
    if (isClosing()) {
      return;
    }

    if (!isBinary) {
      closeAsInvalid();
    } else if (exchange === undefined || exchange.bytes > message.length + MAX_FRAME_HEADER_BYTES) {
      // The start of a further message would stay in memory after this exchange released its bytes.
      connections.reject(socket, "pipelining");
    } else {
      void answer(message, exchange);
    }
  }

  async function answer(message: Buffer, exchange: Exchange): Promise<void> {
    let reply: Reply;
    isExecuting = true;
    try {
      reply = { isError: false, body: await service.execute(message, exchange) };
    } catch (error) {
      reply = { isError: true, body: service.refuse(error) };
    }
    isExecuting = false;
    webSocket.send(encodeReply(reply), () => connections.end(exchange));
  }

  socket.prependListener("data", chargeChunk);
  webSocket.on("message", receive);
  webSocket.on("error", closeAsInvalid).on("ping", closeAsInvalid).on("pong", closeAsInvalid);
}
