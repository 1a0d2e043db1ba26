// Serves calls on an upgraded connection, within the limits of the `ConnectionTable`.
//
// `ws` reports only whole messages, so callers could fill the memory with messages that they never
// finish. An exchange therefore starts with the first byte on the socket, and each chunk is charged
// before `ws` buffers it.
import { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { type WebSocket, WebSocketServer } from "ws";
import { type ConnectionTable, type Exchange, overloadedError } from "./connection_table.ts";
import { REVISION_HEADER } from "./http.ts";
import {
  type Call,
  decodeCall,
  encodeReply,
  MAX_BODY_BYTES,
  MAX_PREFIX_BYTES,
  NOTICES,
  PROGRESS_BYTES,
  type Reply,
  WEBSOCKET_OPTIONS,
} from "./websocket.ts";

/** RFC 6455, section 5.2. */
const MAX_FRAME_HEADER_BYTES = 14;
const EMPTY_FRAME_BYTES = 6;

interface Service {
  connections: ConnectionTable;
  /** Resolves to the encoded response. */
  execute(call: Call, exchange: Exchange): Promise<Uint8Array>;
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
  server.on("headers", (lines) => lines.push(REVISION_HEADER));
  server.handleUpgrade(request, socket, head, (webSocket) => serve(webSocket, socket, service));
}

function serve(webSocket: WebSocket, socket: Socket, service: Service): void {
  const { connections } = service;
  /** The exchange whose request is arriving. */
  let arriving: Exchange | undefined;
  /** How many bytes of that exchange were notices about the previous response. */
  let noticeBytes = 0;
  /** How many more notices the size of the previous response can justify. */
  let noticesLeft = 0;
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

  function receiveNotice(payload: Buffer): void {
    if (isClosing()) {
      return;
    }
    if (arriving === undefined || payload.length > 0 || noticesLeft < 1) {
      closeAsInvalid();
      return;
    }

    noticesLeft--;
    noticeBytes += EMPTY_FRAME_BYTES;
    connections.recordProgress(arriving.connection);
    // Otherwise the same chunk also holds the start of another notice or of the next call.
    if (arriving.bytes === noticeBytes) {
      connections.end(arriving);
      arriving = undefined;
      noticeBytes = 0;
    }
  }

  function receive(message: Buffer, isBinary: boolean): void {
    const exchange = arriving;
    const maxBytes = noticeBytes + MAX_FRAME_HEADER_BYTES + message.length;
    arriving = undefined;
    noticeBytes = 0;
    if (isClosing()) {
      return;
    }

    if (!isBinary) {
      closeAsInvalid();
    } else if (exchange === undefined || exchange.bytes > maxBytes) {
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
      reply = { isError: false, body: await service.execute(decodeCall(message), exchange) };
    } catch (error) {
      reply = { isError: true, body: service.refuse(error) };
    }
    isExecuting = false;
    // The factor leaves room for the framing, which the caller counts too.
    noticesLeft = (2 * reply.body.length) / PROGRESS_BYTES;
    webSocket.send(encodeReply(reply), () => connections.end(exchange));
  }

  connections.upgrade(socket, (notice) => {
    // Notices must not pile up for a caller that does not read them.
    if (webSocket.bufferedAmount === 0) {
      webSocket.pong(NOTICES[notice]);
    }
  });
  socket.prependListener("data", chargeChunk);
  webSocket.on("message", receive).on("pong", receiveNotice);
  webSocket.on("error", closeAsInvalid).on("ping", closeAsInvalid);
}
