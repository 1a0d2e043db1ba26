// Sends RPCs to one peer over a few WebSockets. The peer closes those that stay idle.
import net, { type Socket } from "node:net";
import tls from "node:tls";
import { offAbort, onAbort, Semaphore } from "@dnd/async";
import { type Psk, RPC_WEBSOCKET_PATH } from "@dnd/protocol";
import { WebSocket } from "ws";
import {
  clientTlsOptions,
  MAX_CONNECTIONS_PER_PEER,
  poolClosedError,
  splitAddress,
  StaleConnectionError,
} from "./dial.ts";
import { MAX_RESPONSE_BYTES } from "./http.ts";
import type { TransportRequest } from "./transport.ts";
import {
  decodeReply,
  encodeCall,
  MAX_PREFIX_BYTES,
  type Reply,
  WEBSOCKET_OPTIONS,
} from "./websocket.ts";

/** A peer that has refused may be replaced by a newer release, so it is asked again. */
export const UPGRADE_RETRY_MS = 10_000;
/** As in `http.Agent`. It finds the idle connections to a host that has vanished. */
const TCP_KEEP_ALIVE_MS = 1_000;

interface Destination {
  address: string;
  /** The headers of the handshake, which apply to every call. */
  headers: Record<string, string>;
  key: Psk | undefined;
}

type CallResult = Reply | "upgrade-refused";

export class WebSocketPool {
  readonly #destination: Destination;
  readonly #slots = new Semaphore(MAX_CONNECTIONS_PER_PEER);
  /** The first idle connection is used, so that the others expire after a burst. */
  #connections: Connection[] = [];
  #callCount = 0;
  #refusedUntil = -Infinity;
  #isClosed = false;

  constructor(destination: Destination) {
    this.#destination = destination;
  }

  /** Whether the pool can be dropped: it has no call, connection or recent refusal. */
  get isUnused(): boolean {
    const hasConnections = this.#connections.some(({ isClosed }) => !isClosed);
    return this.#callCount === 0 && !hasConnections && performance.now() >= this.#refusedUntil;
  }

  /** Sends a request, unless the peer refuses the upgrade or has recently done so. */
  async call(request: TransportRequest): Promise<CallResult> {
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

  async #callNow({ name, body, signal }: TransportRequest): Promise<CallResult> {
    signal.throwIfAborted();
    if (this.#isClosed) {
      throw poolClosedError();
    }
    if (performance.now() < this.#refusedUntil) {
      return "upgrade-refused";
    }

    const connection = this.#connections.find(({ isIdle }) => isIdle) ?? this.#connect();
    const cancel = () => connection.close(signal.reason as Error);
    onAbort(signal, cancel);
    try {
      const result = await connection.call(encodeCall(name, body));
      if (result === "upgrade-refused") {
        this.#refusedUntil = performance.now() + UPGRADE_RETRY_MS;
      }
      return result;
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
  #pending: { resolve(result: CallResult): void; reject(error: Error): void } | undefined;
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
    this.#webSocket.on("unexpected-response", () => {
      this.#resolve("upgrade-refused");
      this.#webSocket.terminate();
    });
    this.#webSocket.on("error", (error) => this.close(error));
    this.#webSocket.on("close", () => {
      const error = Object.assign(new Error("The peer closed the connection"), {
        code: "ECONNRESET",
      });
      this.close(this.#isReused ? new StaleConnectionError(error) : error);
    });
  }

  get isIdle(): boolean {
    return this.#pending === undefined && this.#webSocket.readyState === WebSocket.OPEN;
  }

  get isClosed(): boolean {
    return this.#webSocket.readyState === WebSocket.CLOSED;
  }

  call(message: Buffer): Promise<CallResult> {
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

  #resolve(result: CallResult): void {
    if (this.#pending === undefined) {
      // After a message that answers no call, replies can no longer be matched by their order.
      this.#webSocket.terminate();
      return;
    }

    this.#pending.resolve(result);
    this.#pending = undefined;
    this.#socket?.unref();
  }
}
