// Sends RPCs to one peer over a few WebSockets. The peer closes those that stay idle.
// A cluster with keys uses TLS 1.3 with a pre-shared key: knowing it is what makes a node a member.
import type { IncomingMessage } from "node:http";
import net, { type Socket } from "node:net";
import tls, { type ConnectionOptions } from "node:tls";
import { offAbort, onAbort, Semaphore } from "@dnd/async";
import { type Psk, RPC_CONTENT_TYPE, RPC_WEBSOCKET_PATH } from "@dnd/protocol";
import { WebSocket } from "ws";
import { readBody, TLS_OPTIONS } from "./http.ts";
import { notDeliveredError, type TransportRequest } from "./transport.ts";
import {
  decodeReply,
  encodeCall,
  MAX_PREFIX_BYTES,
  type Reply,
  WEBSOCKET_OPTIONS,
} from "./websocket.ts";

export const MAX_CONNECTIONS_PER_PEER = 8;
const MAX_RESPONSE_BYTES = 64 * 1024 * 1024;
const MAX_REFUSAL_BYTES = 64 * 1024;
/** As in `http.Agent`. It finds the idle connections to a host that has vanished. */
const TCP_KEEP_ALIVE_MS = 1_000;

interface Destination {
  address: string;
  /** The headers of the handshake, which apply to every call. */
  headers: Record<string, string>;
  key: Psk | undefined;
}

/** A reused connection ended without a response. The peer has probably closed it as idle. */
export class ReusedConnectionError extends Error {
  constructor(cause: unknown) {
    super("The peer closed the connection", { cause });
  }
}

export class WebSocketPool {
  readonly #destination: Destination;
  readonly #slots = new Semaphore(MAX_CONNECTIONS_PER_PEER);
  /** The first idle connection is used, so that the others expire after a burst. */
  #connections: Connection[] = [];
  #callCount = 0;
  #isClosed = false;

  constructor(destination: Destination) {
    this.#destination = destination;
  }

  /** Whether the pool can be dropped: it has no call and no connection. */
  get isUnused(): boolean {
    return this.#callCount === 0 && this.#connections.every(({ isClosed }) => isClosed);
  }

  /** Sends a request. If the peer refuses the handshake, its error is the reply. */
  async call(request: TransportRequest): Promise<Reply> {
    this.#callCount++;
    try {
      return await this.#slots.run(1, () => this.#callNow(request), request.signal);
    } finally {
      this.#callCount--;
    }
  }

  /** Fails the calls that are in flight or waiting. */
  close(): void {
    this.#isClosed = true;
    for (const connection of this.#connections) {
      connection.close(new Error("The RPC was abandoned: its connection pool was closed"));
    }
  }

  async #callNow({ name, body, signal }: TransportRequest): Promise<Reply> {
    signal.throwIfAborted();
    if (this.#isClosed) {
      throw notDeliveredError("Cannot send an RPC: its connection pool was closed");
    }

    const connection = this.#connections.find(({ isIdle }) => isIdle) ?? this.#connect();
    const cancel = () => connection.close(signal.reason as Error);
    onAbort(signal, cancel);
    try {
      return await connection.call(encodeCall(name, body));
    } finally {
      offAbort(signal, cancel);
    }
  }

  #connect(): Connection {
    const connection = new Connection(this.#destination);
    this.#connections = [...this.#connections.filter(({ isClosed }) => !isClosed), connection];
    return connection;
  }
}

/** A WebSocket with at most one call in flight. It keeps the process alive only during a call. */
class Connection {
  readonly #webSocket: WebSocket;
  #socket: Socket | undefined;
  #pending: { resolve(reply: Reply): void; reject(error: Error): void } | undefined;
  #isReused = false;

  constructor({ address, headers, key }: Destination) {
    const endpoint = splitAddress(address);
    const createConnection = () => {
      this.#socket =
        key === undefined
          ? net.connect(endpoint)
          : tls.connect({ ...endpoint, ...clientTlsOptions(key) });
      return this.#socket.setNoDelay().setKeepAlive(true, TCP_KEEP_ALIVE_MS);
    };

    // The URL's host is not used. It could not hold an IPv6 address with a zone.
    this.#webSocket = new WebSocket(`ws://peer${RPC_WEBSOCKET_PATH}`, {
      ...WEBSOCKET_OPTIONS,
      createConnection,
      headers: { ...headers, Host: address },
      maxPayload: MAX_PREFIX_BYTES + MAX_RESPONSE_BYTES,
      // Masking protects caching proxies from web pages. Zeros save two passes over the body.
      generateMask: (mask) => void mask.fill(0),
    });

    this.#webSocket.on("message", (message: Buffer) => this.#resolve(decodeReply(message)));
    this.#webSocket.on("unexpected-response", (_request, response) => {
      readRefusal(response, address).then(
        (body) => {
          this.#resolve({ isError: true, body });
          this.#webSocket.terminate();
        },
        (error: Error) => this.close(error),
      );
    });
    this.#webSocket.on("error", (error) => this.close(error));
    this.#webSocket.on("close", () => {
      const error = Object.assign(new Error("The peer closed the connection"), {
        code: "ECONNRESET",
      });
      this.close(this.#isReused ? new ReusedConnectionError(error) : error);
    });
  }

  get isIdle(): boolean {
    return this.#pending === undefined && this.#webSocket.readyState === WebSocket.OPEN;
  }

  get isClosed(): boolean {
    return this.#webSocket.readyState === WebSocket.CLOSED;
  }

  call(message: Buffer): Promise<Reply> {
    this.#isReused = this.isIdle;
    if (this.#isReused) {
      this.#socket?.ref();
      this.#webSocket.send(message);
    } else {
      this.#webSocket.once("open", () => this.#webSocket.send(message));
    }

    return new Promise((resolve, reject) => {
      this.#pending = { resolve, reject };
    });
  }

  /** Fails the call in flight, if there is one. */
  close(error: Error): void {
    this.#pending?.reject(error);
    this.#pending = undefined;
    this.#webSocket.terminate();
  }

  #resolve(reply: Reply): void {
    if (this.#pending === undefined) {
      // After a message that answers no call, replies can no longer be matched by their order.
      this.#webSocket.terminate();
      return;
    }

    this.#pending.resolve(reply);
    this.#pending = undefined;
    this.#socket?.unref();
  }
}

/** Reads the encoded `RpcError` with which a node has refused a handshake. */
async function readRefusal(response: IncomingMessage, address: string): Promise<Uint8Array> {
  const message = `${address} is not a dnd peer port: it returned HTTP ${response.statusCode}`;
  if (response.headers["content-type"] !== RPC_CONTENT_TYPE) {
    throw new Error(message);
  }

  return readBody(response, (_bytes, totalBytes) => {
    if (totalBytes > MAX_REFUSAL_BYTES) {
      throw new Error(`${message} with more than ${MAX_REFUSAL_BYTES} bytes`);
    }
  });
}

function splitAddress(address: string): { host: string; port: number } {
  const colon = address.lastIndexOf(":");
  // An address has its IPv6 host in brackets, but a socket does not.
  const host = address.startsWith("[") ? address.slice(1, colon - 1) : address.slice(0, colon);
  return { host, port: Number(address.slice(colon + 1)) };
}

export function clientTlsOptions(key: Psk): ConnectionOptions {
  return {
    ...TLS_OPTIONS,
    pskCallback: () => key,
    // A server without the key can ignore it and present a certificate instead, so no certificate
    // is trusted, whatever the environment says. A handshake with the key involves none.
    ca: [],
    rejectUnauthorized: true,
  };
}
