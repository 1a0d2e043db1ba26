// Serves calls on an upgraded connection, within the limits of the `ConnectionTable`.
//
// `ws` reports only whole messages, so callers could fill the memory with messages that they never
// finish. An exchange therefore starts with the first byte on the socket, and each chunk is charged
// before `ws` buffers it.
import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { type WebSocket, WebSocketServer } from "ws";
import { type ConnectionTable, type Exchange, overloadedError } from "./connection_table.ts";
import { REVISION_HEADER } from "./http.ts";
import {
  type Call,
  decodeCall,
  encodeReply,
  NOTICES,
  PROGRESS_BYTES,
  type Reply,
  WEBSOCKET_OPTIONS,
} from "./websocket.ts";

/** The sizes of the largest frame header, and of an empty masked frame (RFC 6455, section 5.2). */
export const MAX_FRAME_HEADER_BYTES = 14;
const EMPTY_FRAME_BYTES = 6;

export interface Service {
  connections: ConnectionTable;
  /** Resolves to the encoded response. */
  execute(call: Call, exchange: Exchange): Promise<Uint8Array>;
  /** Reports a failure, and returns its encoded `RpcError`. */
  refuse(error: unknown): Uint8Array;
}

/**
 * Whether to take up a request's offer of an upgrade. Some clients offer HTTP/2 with a POST. A
 * handshake has no body, and Node.js would go on parsing one from the socket that `ws` has taken.
 */
export function isHandshake({ method, headers }: IncomingMessage): boolean {
  const hasBody = "transfer-encoding" in headers || Number(headers["content-length"]) > 0;
  return method !== "POST" && !hasBody;
}

/** Completes the handshake, and passes the WebSocket on. */
export function acceptWebSocket(
  request: IncomingMessage,
  head: Buffer,
  maxPayload: number,
  serve: (webSocket: WebSocket) => void,
): void {
  const server = new WebSocketServer({
    ...WEBSOCKET_OPTIONS,
    noServer: true,
    clientTracking: false,
    maxPayload,
  });
  server.on("headers", (lines) => lines.push(REVISION_HEADER));
  server.handleUpgrade(request, request.socket, head, serve);
}

/** Serves one call at a time, until the connection closes. */
export function serveCalls(webSocket: WebSocket, socket: Socket, service: Service): void {
  const { connections } = service;
  /** The exchange whose request is arriving. */
  let arriving: Exchange | undefined;
  /** How many bytes charged to `arriving` were progress notices for the previous response. */
  let noticeBytes = 0;
  /** How many more notices the caller may send, so that notices alone cannot hold a connection. */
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
      // Refuse the call and close the connection, because `ws` cannot skip the rest of a message.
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
    // End the exchange if it consisted only of notices. Any further bytes are the start of another
    // notice or of the next call, and must stay charged.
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
      // Reject a caller that has sent bytes beyond this message. `ws` would keep them buffered
      // after this exchange has ended, outside the byte budget.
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
    // Allow one notice per `PROGRESS_BYTES`, doubled because the caller also counts framing bytes.
    noticesLeft = (2 * reply.body.length) / PROGRESS_BYTES;
    webSocket.send(encodeReply(reply), () => connections.end(exchange));
  }

  connections.upgrade(socket, (notice) => {
    // Skip the notice if earlier output is unsent, or notices would pile up for a stalled caller.
    if (webSocket.bufferedAmount === 0) {
      webSocket.pong(NOTICES[notice]);
    }
  });
  socket.prependListener("data", chargeChunk);
  webSocket.on("message", receive).on("pong", receiveNotice);
  webSocket.on("error", closeAsInvalid).on("ping", closeAsInvalid);
}
