// The caller's end of a stream (frames.ts). The pool watches it like any other connection.
import type { Socket } from "node:net";
import { InFlightMap, performance, toError } from "@dnd/async";
import { RPC_NAMES, RPC_STREAM_PATH } from "@dnd/protocol";
import { WebSocket } from "ws";
import { forEachPart, MAX_FRAME_BYTES, type Part, STATUS, takeFrame } from "./frames.ts";
import type { TransportRequest } from "./transport.ts";
import { decodeReply, encodeCall, PROGRESS_BYTES, type Reply } from "./websocket.ts";
import {
  type Destination,
  openWebSocket,
  type PendingCall,
  type PooledConnection,
  ReusedConnectionError,
  SLOW_HANDSHAKE_MS,
} from "./websocket_client.ts";

/** The reply to a call whose response does not fit into a frame. */
export const TOO_LARGE: Reply = { isError: true, body: new Uint8Array() };

const PREFIXES = new Map(RPC_NAMES.map((name) => [name, encodeCall(name, new Uint8Array())]));

/** A WebSocket with many calls in flight. It keeps the process alive only while it has any. */
export class Stream implements PooledConnection {
  heardAt: number = performance.now();
  silentPolls = 0;
  readonly #webSocket: WebSocket;
  /** The underlying TCP socket, even if the connection uses TLS. */
  readonly #socket: Socket;
  readonly #calls = new InFlightMap<number, PendingCall>();
  readonly #unsent: Part[] = [];
  /** The socket's `bytesRead` at `heardAt`. */
  #countedBytes = 0;
  #lastId = 0;
  /** Whether the connection has worked, so that a new one may work where it no longer does. */
  #hasReplied = false;

  constructor(destination: Destination) {
    const opened = openWebSocket(destination, RPC_STREAM_PATH, MAX_FRAME_BYTES, {
      onMessage: (frame) => this.#receive(frame),
      onNotice: (isReceiving) => this.#recordHeard({ isProgress: isReceiving }),
      onRefusal: (body) => this.#endCalls((call) => call.resolve({ isError: true, body })),
      onError: (error) => this.close(error),
      onClose: (cause) =>
        this.close(this.#hasReplied ? new ReusedConnectionError(cause.message, { cause }) : cause),
    });
    this.#webSocket = opened.webSocket;
    this.#socket = opened.socket;
    this.#webSocket.once("open", () => {
      this.#recordHeard({ isProgress: performance.now() - this.heardAt > SLOW_HANDSHAKE_MS });
      this.#flush();
    });
  }

  get hasRoom(): boolean {
    return this.#webSocket.readyState <= WebSocket.OPEN;
  }

  get isIdle(): boolean {
    return this.#calls.size === 0 && this.#webSocket.readyState === WebSocket.OPEN;
  }

  get isClosed(): boolean {
    return this.#webSocket.readyState === WebSocket.CLOSED;
  }

  get hasRetryableCall(): boolean {
    return this.#calls.size > 0 && this.#hasReplied;
  }

  /** Sends a request with the others of this turn. An abort is noticed at the next poll. */
  call(request: TransportRequest): Promise<Reply> {
    const id = (this.#lastId = (this.#lastId + 1) >>> 0);
    const prefix = PREFIXES.get(request.name) as Uint8Array;
    if (this.#unsent.push({ id, prefix, body: request.body }) === 1) {
      void Promise.resolve().then(this.#flush);
    }
    if (this.#calls.size === 0) {
      this.#socket.ref();
    }
    return new Promise((resolve, reject) => this.#calls.set(id, { resolve, reject, request }));
  }

  poll(): void {
    if (this.#calls.size === 0) {
      return;
    }
    if (this.#socket.bytesRead - this.#countedBytes >= PROGRESS_BYTES) {
      this.#recordHeard({ isProgress: true });
    } else {
      this.silentPolls++;
    }

    // A call that has timed out cannot be taken back, but it must not be sent later than it could
    // have been on a connection of its own. So close the stream. The pool repeats the rest.
    for (const [id, { request, reject }] of this.#calls) {
      if (request.signal.aborted) {
        this.#calls.delete(id);
        reject(toError(request.signal.reason));
        this.close(new ReusedConnectionError("Another call on the connection has timed out"));
      }
    }
  }

  close(error: Error): void {
    this.#endCalls((call) => call.reject(error));
    this.#webSocket.terminate();
  }

  readonly #flush = (): void => {
    while (this.#unsent.length > 0 && this.#webSocket.readyState === WebSocket.OPEN) {
      this.#webSocket.send(takeFrame(this.#unsent));
    }
  };

  #receive(frame: Buffer): void {
    this.#hasReplied = true;
    this.#recordHeard({ isProgress: false });
    try {
      forEachPart(frame, this.#resolve);
    } catch (error) {
      this.close(toError(error));
    }
    if (this.#calls.size === 0) {
      this.#socket.unref();
    }
  }

  readonly #resolve = (id: number, message: Buffer): void => {
    const call = this.#calls.get(id);
    this.#calls.delete(id);
    call?.resolve(message[0] === STATUS.tooLarge ? TOO_LARGE : decodeReply(message));
  };

  /** @param options.isProgress whether a frame is moving, for which every call is waiting */
  #recordHeard({ isProgress }: { isProgress: boolean }): void {
    this.heardAt = performance.now();
    this.silentPolls = 0;
    this.#countedBytes = this.#socket.bytesRead;
    if (isProgress) {
      for (const [, { request }] of this.#calls) {
        request.onProgress?.();
      }
    }
  }

  #endCalls(end: (call: PendingCall) => void): void {
    for (const [, call] of this.#calls) {
      end(call);
    }
    this.#calls.clear();
    this.#unsent.length = 0;
  }
}
