// The caller's end of one WebSocket to a peer.
// A cluster with keys uses TLS 1.3 with a pre-shared key: knowing it is what makes a node a member.
import type { IncomingMessage } from "node:http";
import net, { type Socket } from "node:net";
import tls, { type ConnectionOptions } from "node:tls";
import { connectOptions, offAbort, onAbort, performance } from "@dnd/async";
import { type Psk, RPC_CONTENT_TYPE, RPC_WEBSOCKET_PATH } from "@dnd/protocol";
import { WebSocket } from "ws";
import { findRevisionMismatch, readBody, TLS_OPTIONS } from "./http.ts";
import type { TransportRequest } from "./transport.ts";
import {
  decodeReply,
  encodeCall,
  MAX_PREFIX_BYTES,
  NOTICES,
  PROGRESS_BYTES,
  type Reply,
  WEBSOCKET_OPTIONS,
} from "./websocket.ts";

const MAX_RESPONSE_BYTES = 64 * 1024 * 1024;
const MAX_REFUSAL_BYTES = 64 * 1024;
/** The idle time before TCP probes for a vanished host. A shorter one would load slow links. */
const TCP_KEEP_ALIVE_MS = 10_000;
/** A handshake slower than this restarts the RPC's timeout, which it could otherwise use up. */
export const SLOW_HANDSHAKE_MS = 1_000;

export interface Destination {
  address: string;
  /** The headers of the handshake, which apply to every call. */
  headers: Record<string, string>;
  key: Psk | undefined;
}

/** A reused connection gave no response: the peer closed it as idle, or the network dropped it. */
export class ReusedConnectionError extends Error {}

export interface PendingCall {
  resolve: (reply: Reply) => void;
  reject: (error: Error) => void;
  request: TransportRequest;
}

/** What the pool needs of a connection. */
export interface PooledConnection {
  /** When the peer was last heard on this connection, by the monotonic clock. */
  readonly heardAt: number;
  /**
   * The number of polls of a call since the peer was last heard. Counting polls instead of time
   * keeps a stall of this node's event loop from looking like a silent peer.
   */
  readonly silentPolls: number;
  /** Whether it takes another call. */
  readonly hasRoom: boolean;
  readonly isIdle: boolean;
  readonly isClosed: boolean;
  /** Whether it has a call that may be retried on a new connection. */
  readonly hasRetryableCall: boolean;
  call(request: TransportRequest): Promise<Reply>;
  /** Reports progress if more of a response has arrived. */
  poll(): void;
  /** Fails the calls in flight. */
  close(error: Error): void;
}

interface Listeners {
  onMessage(message: Buffer): void;
  /**
   * Only a `receiving` notice may restart the timeout of an RPC. If `executing` did so too, the
   * caller would keep waiting for a handler that is stuck on its disk.
   */
  onNotice(isReceiving: boolean): void;
  /** Receives the encoded `RpcError` with which the peer has refused the handshake. */
  onRefusal(body: Uint8Array): void;
  onError(error: Error): void;
  onClose(error: Error): void;
}

/** Starts to connect. The returned socket is that of TCP, even if the connection uses TLS. */
export function openWebSocket(
  { address, headers, key }: Destination,
  path: string,
  maxPayload: number,
  listeners: Listeners,
): { webSocket: WebSocket; socket: Socket } {
  const endpoint = splitAddress(address);
  const socket = net.connect({ ...endpoint, ...connectOptions() });
  socket.setNoDelay().setKeepAlive(true, TCP_KEEP_ALIVE_MS);
  const createConnection = () =>
    key === undefined ? socket : tls.connect({ ...endpoint, socket, ...clientTlsOptions(key) });

  // Use a placeholder host, because a URL cannot hold an IPv6 address with a zone.
  // `createConnection` supplies the real socket.
  const webSocket = new WebSocket(`ws://peer${path}`, {
    ...WEBSOCKET_OPTIONS,
    createConnection,
    headers: { ...headers, Host: address },
    maxPayload,
    // Use a zero mask, which saves each end a pass over the body. Masking only protects caching
    // proxies from malicious web pages.
    generateMask: (mask) => void mask.fill(0),
  });

  // Check the protocol revision on this side too, in case the peer's build does not. Nodes with
  // different revisions may disagree about where keys belong.
  webSocket.on("upgrade", (response) => {
    const mismatch = findRevisionMismatch(response);
    if (mismatch !== undefined) {
      listeners.onError(mismatch);
    }
  });
  webSocket.on("message", (message: Buffer) => listeners.onMessage(message));
  webSocket.on("pong", (payload) => listeners.onNotice(payload.equals(NOTICES.receiving)));
  webSocket.on("unexpected-response", (_request, response) => {
    readRefusal(response, address).then(
      (body) => {
        listeners.onRefusal(body);
        webSocket.terminate();
      },
      (error: Error) => listeners.onError(error),
    );
  });
  webSocket.on("error", (error) => listeners.onError(error));
  webSocket.on("close", () => {
    const error = new Error("The peer closed the connection");
    listeners.onClose(Object.assign(error, { code: "ECONNRESET" }));
  });
  return { webSocket, socket };
}

/** A WebSocket with at most one call in flight. It keeps the process alive only during a call. */
export class Connection implements PooledConnection {
  heardAt: number = performance.now();
  silentPolls = 0;
  readonly #webSocket: WebSocket;
  /** The underlying TCP socket, even if the connection uses TLS. */
  readonly #socket: Socket;
  /** The socket's `bytesRead` at `heardAt`. */
  #countedBytes = 0;
  #pending: PendingCall | undefined;
  #isReused = false;
  #hasProgressed = false;

  constructor(destination: Destination) {
    const maxPayload = MAX_PREFIX_BYTES + MAX_RESPONSE_BYTES;
    const opened = openWebSocket(destination, RPC_WEBSOCKET_PATH, maxPayload, {
      onMessage: (message) => this.#resolve(decodeReply(message)),
      onNotice: (isReceiving) => {
        this.#recordHeard();
        if (isReceiving) {
          this.#recordProgress();
        }
      },
      onRefusal: (body) => this.#resolve({ isError: true, body }),
      onError: (error) => this.close(error),
      onClose: (cause) =>
        this.close(this.#isReused ? new ReusedConnectionError(cause.message, { cause }) : cause),
    });
    this.#webSocket = opened.webSocket;
    this.#socket = opened.socket;
  }

  get hasRoom(): boolean {
    return this.isIdle;
  }

  get isIdle(): boolean {
    return this.#pending === undefined && this.#webSocket.readyState === WebSocket.OPEN;
  }

  get isClosed(): boolean {
    return this.#webSocket.readyState === WebSocket.CLOSED;
  }

  /** A call that has made progress is not, or a few lost packets would restart a large transfer. */
  get hasRetryableCall(): boolean {
    return this.#pending !== undefined && this.#isReused && !this.#hasProgressed;
  }

  /** Sends a request and waits for its reply. Aborting its signal closes the connection. */
  call(request: TransportRequest): Promise<Reply> {
    const message = encodeCall(request.name, request.body);
    this.#isReused = this.isIdle;
    this.#hasProgressed = false;
    if (this.#isReused) {
      this.#socket.ref();
      this.#webSocket.send(message);
    } else {
      this.#webSocket.once("open", () => {
        if (performance.now() - this.heardAt > SLOW_HANDSHAKE_MS) {
          this.#recordProgress();
        }
        this.#recordHeard();
        this.#webSocket.send(message);
      });
    }

    return new Promise((resolve, reject) => {
      this.#pending = { resolve, reject, request };
      onAbort(request.signal, this.#cancel);
      if (request.signal.aborted) {
        this.#cancel();
      }
    });
  }

  /** Reports progress to the caller and the peer if more of a response has arrived. */
  poll(): void {
    if (this.#pending === undefined || this.#webSocket.readyState !== WebSocket.OPEN) {
      return;
    }

    if (this.#socket.bytesRead - this.#countedBytes >= PROGRESS_BYTES) {
      this.#recordHeard();
      this.#recordProgress();
      this.#webSocket.pong(NOTICES.receiving);
    } else {
      this.silentPolls++;
    }
  }

  close(error: Error): void {
    this.#endCall()?.reject(error);
    this.#webSocket.terminate();
  }

  readonly #cancel = (): void => this.close(this.#pending?.request.signal.reason as Error);

  #endCall(): PendingCall | undefined {
    const pending = this.#pending;
    this.#pending = undefined;
    offAbort(pending?.request.signal, this.#cancel);
    return pending;
  }

  #recordHeard(): void {
    this.heardAt = performance.now();
    this.silentPolls = 0;
    this.#countedBytes = this.#socket.bytesRead;
  }

  #recordProgress(): void {
    this.#hasProgressed = true;
    this.#pending?.request.onProgress?.();
  }

  #resolve(reply: Reply): void {
    if (this.#pending === undefined) {
      // Close the connection after an unsolicited message. Replies are matched to calls by order,
      // so a later call could otherwise get the wrong reply.
      this.#webSocket.terminate();
      return;
    }

    this.#recordHeard();
    this.#endCall()?.resolve(reply);
    this.#socket.unref();
  }
}

/** Reads the encoded `RpcError` with which a node has refused a handshake. */
async function readRefusal(response: IncomingMessage, address: string): Promise<Uint8Array> {
  const message = `${address} is not a dnd peer port: it returned HTTP ${response.statusCode}`;
  if (response.headers["content-type"] !== RPC_CONTENT_TYPE) {
    throw new Error(message);
  }

  const body = await readBody(response, (_bytes, totalBytes) => {
    if (totalBytes > MAX_REFUSAL_BYTES) {
      throw new Error(`${message} with more than ${MAX_REFUSAL_BYTES} bytes`);
    }
  });

  // Report a revision mismatch instead of the peer's own reason, because the call would still fail
  // after that reason was fixed.
  const mismatch = findRevisionMismatch(response);
  if (mismatch !== undefined) {
    throw mismatch;
  }
  return body;
}

function splitAddress(address: string): { host: string; port: number } {
  const colon = address.lastIndexOf(":");
  // Strip the brackets from an IPv6 host, because `net.connect` does not accept them.
  const host = address.startsWith("[") ? address.slice(1, colon - 1) : address.slice(0, colon);
  return { host, port: Number(address.slice(colon + 1)) };
}

export function clientTlsOptions(key: Psk): ConnectionOptions {
  return {
    ...TLS_OPTIONS,
    pskCallback: () => key,
    // Trust no certificate, regardless of environment variables. A server that lacks the pre-shared
    // key could otherwise authenticate with a certificate. A PSK handshake needs none.
    ca: [],
    rejectUnauthorized: true,
  };
}
