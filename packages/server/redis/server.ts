// A port for Redis clients. `@dnd/resp` speaks the protocol, and this file gives it the sockets
// and the protections that the HTTP API has.
//
// Clients keep pools of idle connections, so no timeout closes one. TCP keep-alive finds those
// whose peer has gone, and only one that stalls while it holds memory is closed.
import net, { type Socket } from "node:net";
import tls, { type SecureContextOptions } from "node:tls";
import { clearInterval, clearTimeout, performance, setInterval, setTimeout } from "@dnd/async";
import { REJECTIONS } from "@dnd/replication";
import { Connection, type Keyspace, Session } from "@dnd/resp";
import { type Credentials, EXPIRY_CHECK_INTERVAL_MS } from "../access/credentials.ts";
import {
  CLIENT_DRAIN_TIMEOUT_MS,
  type ClientPort,
  DRAIN_TIMEOUT_MS,
  isStillSending,
  listen,
  rejectConnection,
  STALL_TIMEOUT_MS,
  TOO_MANY_CONNECTIONS,
} from "../limits/client_port.ts";
import { callerOf } from "../services/audit.ts";
import type { RedisContext } from "./context.ts";
import { ConnectionHost } from "./host.ts";

const LOADING = "-LOADING the node is still starting\r\n";

const HANDSHAKE_TIMEOUT_MS = 10_000;

/** How long the replies to interrupted commands get to reach their clients. */
const FLUSH_TIMEOUT_MS = 250;

const SOCKET_OPTIONS: net.ServerOpts = {
  noDelay: true,
  keepAlive: true,
  keepAliveInitialDelay: 60_000,
};

interface Client {
  connection: Connection;
  session: Session;
}

/**
 * Serves Redis clients, if its port is on.
 *
 * It starts in two steps. `open()` runs before the node starts, so that a port conflict fails
 * before any data is touched. Clients get LOADING until `serve()` is called.
 */
export class RedisServer {
  /** The bound `host:port`, or `undefined` if the port is off. */
  address: string | undefined;

  readonly #credentials: Credentials;
  readonly #server: net.Server;
  /** Every TCP connection, including those that are still in their TLS handshake. */
  readonly #sockets = new Set<Socket>();
  readonly #clients = new Map<Socket, Client>();
  #running: { context: RedisContext; keyspace: Keyspace } | undefined;
  #port: ClientPort | undefined;
  #isClosing = false;
  #expiryTimer: NodeJS.Timeout | undefined;

  constructor(credentials: Credentials) {
    this.#credentials = credentials;
    this.#server = createServer(credentials.tls, (socket) => this.#accept(socket));

    this.#server.on("connection", (socket) => {
      this.#sockets.add(socket);
      socket.on("close", () => this.#sockets.delete(socket));
    });
    this.#server.on("drop", () => {
      this.#running?.context.core.failures.recordIfRefusal(TOO_MANY_CONNECTIONS);
      // At the connection limit, close the unauthenticated connections, so that they cannot lock
      // out the clients that have a password.
      this.#disconnect((_, { session }) => !session.isAuthenticated);
    });

    credentials.onChange(() => {
      if (this.#server instanceof tls.Server && credentials.tls !== undefined) {
        this.#server.setSecureContext(credentials.tls);
      }
      this.#enforceCredentials();
    });
  }

  get hasClients(): boolean {
    return this.#clients.size > 0;
  }

  /**
   * Binds the port.
   *
   * @throws {DndError} a system error code, such as `EADDRINUSE`, if it cannot be bound
   */
  async open(port: number | "off", host: string): Promise<void> {
    if (port === "off") {
      return;
    }

    this.#port = await listen(this.#server, { port, host });
    this.address = this.#port.address;
    this.#server.on("error", (error) => this.#reportAcceptError(error));
    if (this.#credentials.clientCa !== undefined) {
      this.#expiryTimer = setInterval(() => this.#enforceCredentials(), EXPIRY_CHECK_INTERVAL_MS);
    }
  }

  /** Starts handling commands for a running node. */
  serve(context: RedisContext, keyspace: Keyspace): void {
    this.#running = { context, keyspace };
  }

  /** Closes the current connections, once their commands in progress have been answered. */
  closeConnections(): void {
    this.#clients.forEach(({ connection }) => connection.close());
  }

  /**
   * Stops accepting connections, answers the commands in progress, and starts no others. A command
   * without a reply has therefore had no effect, and its client can safely resend it elsewhere.
   *
   * @param withdrawal keeps the port serving until it resolves, within the usual deadline
   */
  async close(withdrawal?: Promise<void>): Promise<void> {
    const deadline = performance.now() + DRAIN_TIMEOUT_MS;
    if (withdrawal !== undefined) {
      await withdrawal;
    }

    clearInterval(this.#expiryTimer);
    if (this.#port === undefined || this.#isClosing) {
      return;
    }

    this.#isClosing = true;
    const closed = this.#port.close();
    this.closeConnections();

    const destroySockets = () => {
      this.#clients.forEach(({ connection }) => connection.destroy());
      this.#sockets.forEach((socket) => socket.destroy());
    };
    const clientTimer = setTimeout(() => {
      if (this.#clients.values().some(({ connection }) => connection.isWorking)) {
        clientTimer.refresh();
      } else {
        destroySockets();
      }
    }, CLIENT_DRAIN_TIMEOUT_MS);
    // Start the flush timer only after the interruption. If both timers ran from now, a busy node
    // could fire them together, and destroy the sockets before it has written the replies.
    let flushTimer: NodeJS.Timeout | undefined;
    const interruptInMs = Math.max(deadline - FLUSH_TIMEOUT_MS - performance.now(), 0);
    const interruptTimer = setTimeout(() => {
      this.#clients.forEach(({ connection }) => connection.interrupt());
      flushTimer = setTimeout(destroySockets, FLUSH_TIMEOUT_MS);
    }, interruptInMs);

    await closed;
    await Promise.all(this.#clients.values().map(({ connection }) => connection.closed));
    [clientTimer, interruptTimer, flushTimer].forEach((timer) => clearTimeout(timer));
  }

  #accept(socket: Socket): void {
    if (this.#isClosing) {
      socket.destroy();
      return;
    }
    if (this.#running === undefined) {
      // Refuse the connection while the node starts. If its commands were queued instead, they
      // could be applied long after the client has given up. Socket errors are ignored, because
      // resets by the client are routine, and the socket closes after any error.
      rejectConnection(socket.on("error", () => undefined).resume(), LOADING);
      return;
    }

    const { context, keyspace } = this.#running;
    const { metrics, budget } = context;
    if (!this.#isTrusted(socket)) {
      metrics.disconnections.inc({ reason: "credentials" });
      socket.destroy();
      return;
    }

    // Allow half-open connections only after the TLS handshake. As an option of the server, it
    // would keep the socket of a client open that has disconnected during the handshake.
    socket.allowHalfOpen = true;
    const host = new ConnectionHost(context, keyspace, callerOf(socket));
    const session = new Session(host);
    const connection = new Connection(socket, {
      session,
      maxValueBytes: keyspace.maxValueBytes,
      budget,
      onBacklog: (durationMs) => host.recordBacklog(durationMs),
      onDrop(reason) {
        metrics.disconnections.inc({ reason });
        if (reason === "memory") {
          context.core.failures.recordIfRefusal(REJECTIONS.memory);
          context.operations.record(true);
        }
      },
    });

    socket.setTimeout(STALL_TIMEOUT_MS).on("timeout", () => {
      if (isStillSending(socket)) {
        socket.setTimeout(STALL_TIMEOUT_MS);
      } else {
        connection.closeIfStalled();
      }
    });

    this.#clients.set(socket, { connection, session });
    metrics.connections.inc();
    socket.on("close", () => metrics.connections.dec());
    void connection.closed.then(() => this.#clients.delete(socket));
  }

  #isTrusted(socket: Socket): boolean {
    return this.#credentials.clientCa?.trusts(socket) ?? true;
  }

  #enforceCredentials(): void {
    this.#disconnect((socket, { session }) => session.isRevoked || !this.#isTrusted(socket));
  }

  #disconnect(lacksCredentials: (socket: Socket, client: Client) => boolean): void {
    for (const [socket, client] of this.#clients) {
      if (!socket.destroyed && lacksCredentials(socket, client)) {
        this.#running?.context.metrics.disconnections.inc({ reason: "credentials" });
        client.connection.destroy();
      } else if (client.session.isRevoked) {
        // The writes of a pipeline can outlast its socket.
        client.connection.destroy();
      }
    }
  }

  #reportAcceptError(error: Error): void {
    this.#running?.context.core.failures.report("accepting a connection", error);
  }
}

function createServer(
  context: SecureContextOptions | undefined,
  onConnection: (socket: Socket) => void,
): net.Server {
  if (context === undefined) {
    return net.createServer(SOCKET_OPTIONS, onConnection);
  }

  const options = {
    ...SOCKET_OPTIONS,
    ...context,
    requestCert: context.ca !== undefined,
    handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
  };
  // Node.js only reports a handshake that has timed out, and leaves its socket open.
  return tls
    .createServer(options, onConnection)
    .on("tlsClientError", (_error, socket) => socket.destroy());
}
