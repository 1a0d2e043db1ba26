// Bounds the sockets, time and memory that callers can take from the peer port.
//
// If a limit refused new connections, any caller could lock the members out by filling it. So at
// each limit the oldest connection is closed instead: a member completes an RPC within
// milliseconds, and it reconnects if an idle connection was closed. Connections that have not sent
// a valid RPC yet are *on probation*. They have a limit of their own, so they never displace an
// established connection.
//
// The time limits measure silence, so a large message can cross a narrow link. A caller gains
// little by being slow on purpose, because its bytes and its socket are taken when they are needed.
import type { Socket } from "node:net";
import { DndError } from "@dnd/api";
import { clearInterval, InFlightMap, performance, setInterval } from "@dnd/async";
import type { RejectionReason } from "../events.ts";
import { type Notice, PROGRESS_BYTES, PROGRESS_INTERVAL_MS } from "./websocket.ts";

export interface ConnectionLimits {
  /** How many connections may be on probation. */
  maxOnProbation: number;
  maxEstablished: number;
  /** The time limit for the TLS handshake and first request. Progress on its body extends it. */
  probationMs: number;
  /** How long a handler may run, and how long a request or a response may make no progress. */
  requestMs: number;
  /** The time from a response until the headers of the next request are complete. */
  idleMs: number;
  /** The budget for all requests and unflushed responses. */
  maxBytes: number;
}

export const DEFAULT_LIMITS: ConnectionLimits = {
  maxOnProbation: 512,
  maxEstablished: 2_048,
  probationMs: 5_000,
  requestMs: 20_000,
  idleMs: 60_000,
  maxBytes: 128 * 1024 * 1024,
};

/** Charged for each request, so that the budget also bounds the number of small ones. */
const EXCHANGE_OVERHEAD_BYTES = 16 * 1024;

/** How often the caller is told that a handler is still running. */
export const EXECUTING_NOTICE_MS = 150;

interface Connection {
  readonly id: string;
  readonly socket: Socket;
  exchanges: Exchange[];
  /** How many calls may be in progress. More than one only on a stream. */
  maxCalls: number;
  /** When the connection times out, by the monotonic clock. */
  expiresAt: number;
  /** The socket's `bytesRead` at the last progress. */
  countedBytes: number;
  /** When the running handler began, or was last reported to the caller. */
  notifiedAt: number;
  /** Sends a progress notice to the caller. Undefined unless the connection is a WebSocket. */
  notify: ((notice: Notice) => void) | undefined;
}

/** One request and its response. */
export interface Exchange {
  readonly connection: Connection;
  bytes: number;
  /** Whether the handler is running. If so, closing the connection would not free the bytes. */
  isExecuting: boolean;
}

/** The open connections of a `RpcServer`, and the bytes that their requests hold. */
export class ConnectionTable {
  readonly #limits: ConnectionLimits;
  readonly #onRejection: (reason: RejectionReason) => void;
  /** Oldest first. */
  readonly #onProbation = new Map<string, Connection>();
  /** Least recently used first. */
  readonly #established = new Map<string, Connection>();
  /** In eviction order: the exchange that has gone longest without progress is first. */
  readonly #exchanges = new InFlightMap<Exchange, Connection>();
  /** Spares each call from building and hashing its connection's id. */
  readonly #ids = new WeakMap<Socket, string>();
  #bytes = 0;
  #sweepTimer: NodeJS.Timeout | undefined;

  constructor(limits: ConnectionLimits, onRejection: (reason: RejectionReason) => void) {
    this.#limits = limits;
    this.#onRejection = onRejection;
  }

  /** Registers a new TCP connection, before its TLS handshake. */
  add(socket: Socket): void {
    const connection: Connection = {
      id: idOf(socket),
      socket,
      exchanges: [],
      maxCalls: 1,
      expiresAt: performance.now() + this.#limits.probationMs,
      countedBytes: 0,
      notifiedAt: 0,
      notify: undefined,
    };
    // Close any connection with the same id, which would otherwise stay open but untracked. A
    // caller can reuse its port before this node notices that the old connection has ended.
    const previous = this.#find(connection.id);
    if (previous !== undefined) {
      this.#close(previous);
    }

    this.#onProbation.set(connection.id, connection);
    this.#evictExcess(this.#onProbation, this.#limits.maxOnProbation);
    this.#sweepTimer ??= setInterval(() => this.#sweep(), PROGRESS_INTERVAL_MS).unref();
    socket.once("close", () => this.#close(connection));
  }

  /** Records that a connection is now a WebSocket, on which `notify` sends progress notices. */
  upgrade(socket: Socket, notify: (notice: Notice) => void, maxCalls: number = 1): void {
    const connection = this.#connectionOf(socket);
    if (connection !== undefined) {
      connection.notify = notify;
      connection.maxCalls = maxCalls;
      connection.countedBytes = connection.socket.bytesRead;
    }
  }

  /** Restarts a connection's timeout, and moves it to the end of the eviction order. */
  recordProgress(connection: Connection): void {
    connection.countedBytes = connection.socket.bytesRead;
    connection.expiresAt = performance.now() + this.#limits.requestMs;
    if (this.#established.delete(connection.id)) {
      this.#established.set(connection.id, connection);
    }
    for (const exchange of connection.exchanges) {
      this.#exchanges.delete(exchange);
      this.#exchanges.set(exchange, connection);
    }
  }

  /** Starts an exchange. Returns undefined if its connection has been closed instead. */
  begin(socket: Socket): Exchange | undefined {
    const connection = this.#connectionOf(socket);
    if (connection === undefined) {
      socket.destroy();
      return undefined;
    }
    // Allow one more, which can begin before Node.js reports a reply as sent.
    if (connection.exchanges.length > connection.maxCalls) {
      this.#close(connection, "pipelining");
      return undefined;
    }

    if (this.#established.has(connection.id)) {
      connection.expiresAt = performance.now() + this.#limits.requestMs;
    }
    const exchange = { connection, bytes: 0, isExecuting: false };
    connection.exchanges.push(exchange);
    this.#exchanges.set(exchange, connection);
    return exchange;
  }

  /**
   * Counts bytes against the budget, until the exchange ends. To make room, it closes the
   * connections whose request or response has made no progress for the longest time.
   *
   * @returns false if the exchange has ended, or running handlers hold the budget
   */
  charge(exchange: Exchange, bytes: number): boolean {
    if (!this.#exchanges.has(exchange) || !(this.#fits(bytes) || this.#makeRoom(exchange, bytes))) {
      return false;
    }

    exchange.bytes += bytes;
    this.#bytes += bytes;
    return true;
  }

  /**
   * Marks an exchange as executing, and ends the probation of its connection. Call this before the
   * handler of a complete and valid request, and {@linkcode endHandler} afterwards.
   *
   * @throws {DndError} `overloaded` if the budget is exhausted
   */
  beginHandler(exchange: Exchange): void {
    const { connection } = exchange;
    if (!this.charge(exchange, EXCHANGE_OVERHEAD_BYTES)) {
      throw overloadedError();
    }

    connection.countedBytes = connection.socket.bytesRead;
    connection.notifiedAt = performance.now();
    connection.expiresAt = connection.notifiedAt + this.#limits.requestMs;
    this.#onProbation.delete(connection.id);
    this.#established.delete(connection.id);
    this.#established.set(connection.id, connection);
    this.#evictExcess(this.#established, this.#limits.maxEstablished);

    exchange.isExecuting = true;
  }

  endHandler(exchange: Exchange): void {
    const { connection } = exchange;
    exchange.isExecuting = false;
    connection.expiresAt = performance.now() + this.#limits.requestMs;
    if (connection.socket.destroyed) {
      this.end(exchange);
    }
  }

  /** Releases the bytes of an exchange. Further calls have no effect. */
  end(exchange: Exchange): void {
    if (!this.#exchanges.delete(exchange)) {
      return;
    }

    const { connection } = exchange;
    this.#bytes -= exchange.bytes;
    connection.exchanges = connection.exchanges.filter((other) => other !== exchange);
    if (connection.exchanges.length === 0 && this.#established.get(connection.id) === connection) {
      connection.expiresAt = performance.now() + this.#limits.idleMs;
    }
  }

  /** Closes a connection whose caller has broken the protocol. */
  reject(socket: Socket, reason: RejectionReason): void {
    const connection = this.#connectionOf(socket);
    socket.destroy();
    if (connection !== undefined) {
      this.#close(connection, reason);
    }
  }

  /** Closes every connection, including those that are still in their TLS handshake. */
  closeAll(): void {
    for (const connection of [...this.#onProbation.values(), ...this.#established.values()]) {
      this.#close(connection);
    }
  }

  #fits(bytes: number): boolean {
    return this.#bytes + bytes <= this.#limits.maxBytes;
  }

  #makeRoom(exchange: Exchange, bytes: number): boolean {
    for (const [other, connection] of this.#exchanges) {
      if (!other.isExecuting && other.bytes > 0 && connection !== exchange.connection) {
        this.#close(connection, "byte-budget");
      }
      if (this.#fits(bytes)) {
        return true;
      }
    }
    return false;
  }

  #connectionOf(socket: Socket): Connection | undefined {
    return this.#find(this.#ids.getOrInsertComputed(socket, idOf));
  }

  #find(id: string): Connection | undefined {
    return this.#established.get(id) ?? this.#onProbation.get(id);
  }

  #evictExcess(connections: Map<string, Connection>, limit: number): void {
    if (connections.size > limit) {
      const [oldest] = connections.values();
      this.#close(oldest as Connection, "connection-limit");
    }
  }

  /** Sends progress notices for slow calls, and closes the connections that have timed out. */
  #sweep(): void {
    const now = performance.now();
    for (const connection of [...this.#onProbation.values(), ...this.#established.values()]) {
      const { id, socket, exchanges, notify } = connection;
      const isExecuting = exchanges.some((exchange) => exchange.isExecuting);
      // Extend the timeout only while a body is arriving. Headers and handshakes are small, so a
      // caller that sends them slowly is only occupying a connection.
      const mayReceive = !isExecuting || connection.maxCalls > 1;
      const awaitsBody = mayReceive && (notify !== undefined || exchanges.length > 0);

      if (awaitsBody && socket.bytesRead - connection.countedBytes >= PROGRESS_BYTES) {
        this.recordProgress(connection);
        notify?.("receiving");
      } else if (now >= connection.expiresAt) {
        const isIdle = exchanges.length === 0 && this.#established.has(id);
        this.#close(connection, isIdle ? undefined : "timeout");
      } else if (isExecuting && now - connection.notifiedAt >= EXECUTING_NOTICE_MS) {
        connection.notifiedAt = now;
        notify?.("executing");
      }
    }
  }

  #close(connection: Connection, reason?: RejectionReason): void {
    if (this.#find(connection.id) !== connection) {
      return;
    }

    this.#onProbation.delete(connection.id);
    this.#established.delete(connection.id);
    connection.socket.destroy();
    if (this.#onProbation.size + this.#established.size === 0) {
      clearInterval(this.#sweepTimer);
      this.#sweepTimer = undefined;
    }

    for (const exchange of connection.exchanges) {
      if (!exchange.isExecuting) {
        this.end(exchange);
      }
    }
    if (reason !== undefined) {
      this.#onRejection(reason);
    }
  }
}

export function overloadedError(): DndError {
  return new DndError("overloaded", "This node has too many RPCs in progress: retry later");
}

/** Identifies a connection by its addresses, because a TLS socket hides its TCP socket. */
function idOf({ localAddress, remoteAddress, remotePort }: Socket): string {
  return `${localAddress} ${remoteAddress} ${remotePort}`;
}
