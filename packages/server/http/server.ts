import http, { type RequestListener } from "node:http";
import https from "node:https";
import type { Duplex } from "node:stream";
import type { SecureContextOptions } from "node:tls";
import { DndError, invalidArgument } from "@dnd/api";
import { clearTimeout, InFlightMap, nextPoll, setTimeout, sleepInBackground } from "@dnd/async";
import {
  CLIENT_DRAIN_TIMEOUT_MS,
  type ClientPort,
  DRAIN_TIMEOUT_MS,
  listen,
  rejectConnection,
  STALL_TIMEOUT_MS,
  TOO_MANY_CONNECTIONS,
} from "../limits/client_port.ts";
import { rawProblemResponse } from "./problem.ts";

const KEEP_ALIVE_TIMEOUT_MS = 75_000;
const HEADERS_TIMEOUT_MS = 10_000;
const MAX_HEADER_BYTES = 16 * 1024;

/** During a shutdown, how long a connection that has had no request yet may take to send one. */
const FIRST_REQUEST_GRACE_MS = 250;

const SHUTTING_DOWN = new DndError("not-ready", "The node is shutting down. Use another node");

const SERVER_OPTIONS: http.ServerOptions = {
  keepAliveTimeout: KEEP_ALIVE_TIMEOUT_MS,
  headersTimeout: HEADERS_TIMEOUT_MS,
  connectionsCheckingInterval: 1_000,
  maxHeaderSize: MAX_HEADER_BYTES,
  // An import may take arbitrarily long, so request_body.ts enforces the body timeouts instead.
  requestTimeout: 0,
  // The middleware checks the Host header, and responds with a problem document.
  requireHostHeader: false,
};

export interface HttpServerOptions {
  /** Without it, the server speaks plain HTTP. */
  tls?: SecureContextOptions;
  /** Supplies the `Dnd-Node` header for malformed requests, once the node has started. */
  getNodeId: () => string | undefined;
  /** Called if a connection cannot be accepted. */
  onError: (error: Error) => void;
  /** Called for a connection or a request that is refused before it reaches the listener. */
  onRefusal?: (error: DndError) => void;
}

/** An HTTP or HTTPS server on one port, with graceful shutdown. */
export class HttpServer {
  readonly #server: http.Server | https.Server;
  /** Every TCP connection. Node's own list lacks those that are still in their TLS handshake. */
  readonly #sockets = new Set<Duplex>();
  /** The response to the latest request of each connection, until it has been flushed. */
  readonly #pendingResponses = new InFlightMap<Duplex, http.ServerResponse>();
  /** The connections that carry HTTP: with TLS, these wrap the TCP connections. */
  readonly #httpSockets = new Set<Duplex>();
  /** Those of them whose first request is still expected. */
  readonly #newSockets = new WeakSet<Duplex>();
  readonly #getNodeId: () => string | undefined;
  #port: ClientPort | undefined;
  #isClosing = false;

  constructor(listener: RequestListener, options: HttpServerOptions) {
    const { tls, getNodeId, onError, onRefusal } = options;
    this.#server = createServer(tls);
    this.#getNodeId = getNodeId;

    this.#server.timeout = STALL_TIMEOUT_MS;
    this.#server.on("connection", (socket: Duplex) => {
      this.#sockets.add(socket);
      socket.on("close", () => this.#sockets.delete(socket));
    });
    this.#server.once("listening", () => this.#server.on("error", onError));
    this.#server.on("drop", () => {
      onRefusal?.(TOO_MANY_CONNECTIONS);
      // Idle keep-alive connections must not lock new clients out.
      this.#server.closeIdleConnections();
    });
    this.#server.on(tls === undefined ? "connection" : "secureConnection", (socket: Duplex) => {
      this.#httpSockets.add(socket);
      this.#newSockets.add(socket);
      socket.on("close", () => {
        this.#httpSockets.delete(socket);
        this.#pendingResponses.delete(socket);
      });
      this.#closeIfShuttingDown(socket);
    });

    this.#server.on("clientError", (error: ParserError, socket: Duplex) => {
      if (error.code !== "ECONNRESET" && this.#canRespond(socket)) {
        const refusal = translateClientError(error);
        onRefusal?.(refusal);
        rejectConnection(socket, rawProblemResponse(refusal, getNodeId()));
      } else if (!socket.writableEnded) {
        socket.destroy();
      }
    });

    this.#server.on("request", (request: http.IncomingMessage, response: http.ServerResponse) => {
      const { socket } = request;
      if (socket.writableEnded && this.#pendingResponses.has(socket)) {
        // The client keeps pipelining requests that will never be answered.
        socket.destroy();
        return;
      }

      this.#newSockets.delete(socket);
      this.#pendingResponses.set(socket, response);
      response.on("close", () => {
        if (this.#pendingResponses.get(socket) === response) {
          this.#pendingResponses.delete(socket);
          this.#closeIfShuttingDown(socket);
        }
      });

      if (socket.writableEnded) {
        // The server has already sent its shutdown response on this connection, which says
        // `not-applied`. The request must therefore be discarded instead of run.
        request.resume();
      } else {
        this.#closeIfShuttingDown(socket);
        listener(request, response);
      }
    });
  }

  /** Binds the port and returns the bound `host:port`. */
  async listen(port: number, host: string): Promise<string> {
    this.#port = await listen(this.#server, { port, host });
    return this.#port.address;
  }

  /** Replaces the certificates for new connections. */
  setTls(tls: SecureContextOptions | undefined): void {
    if (tls !== undefined && this.#server instanceof https.Server) {
      this.#server.setSecureContext(tls);
    }
  }

  /**
   * Stops accepting connections, and finishes the requests in flight. Every other request is
   * answered with `not-applied`, so its client can safely send it to another node.
   */
  async close(): Promise<void> {
    const clientTimer = setTimeout(() => {
      if (this.#isWorkingOnRequest()) {
        clientTimer.refresh();
      } else {
        this.#destroyConnections();
      }
    }, CLIENT_DRAIN_TIMEOUT_MS);
    const drainTimer = setTimeout(() => this.#destroyConnections(), DRAIN_TIMEOUT_MS);

    const closed = this.#port?.close();
    this.#isClosing = true;
    this.#httpSockets.forEach((socket) => this.#closeIfShuttingDown(socket));

    await closed;
    clearTimeout(clientTimer);
    clearTimeout(drainTimer);
    // Only this method stops the timer that checks for request timeouts, which retains the server.
    this.#server.close();
  }

  #isWorkingOnRequest(): boolean {
    return Iterator.from(this.#pendingResponses).some(
      ([, { req, headersSent }]) => req.complete && !headersSent,
    );
  }

  #destroyConnections(): void {
    this.#server.closeAllConnections();
    this.#sockets.forEach((socket) => socket.destroy());
  }

  /**
   * A client may send a request on an idle connection at any moment, so no grace period makes it
   * safe to close one silently (RFC 9112, section 9.5). The server therefore answers that request
   * in advance. A client that has not sent one discards the response with the connection.
   */
  #closeIfShuttingDown(socket: Duplex): void {
    if (!this.#isClosing || !socket.writable) {
      return;
    }

    const pending = this.#pendingResponses.get(socket);
    if (this.#newSockets.delete(socket)) {
      // The request is on its way. It may be that of an `EventSource`, which a 503 would stop.
      void sleepInBackground(FIRST_REQUEST_GRACE_MS)
        .then(nextPoll)
        .then(() => this.#closeIfShuttingDown(socket));
    } else if (pending === undefined) {
      rejectConnection(socket, rawProblemResponse(SHUTTING_DOWN, this.#getNodeId()));
    } else if (!pending.headersSent) {
      pending.setHeader("Connection", "close");
    }
  }

  /**
   * Whether an error response can be written now. While an earlier pipelined request awaits its
   * response, the client would take the error for the answer to that request.
   */
  #canRespond(socket: Duplex): boolean {
    const pending = this.#pendingResponses.get(socket);
    if (pending === undefined || pending.writableEnded) {
      return socket.writable;
    }

    const isItsOwnError = !pending.req.complete && pending.socket !== null && !pending.headersSent;
    return socket.writable && isItsOwnError;
  }
}

function createServer(tls: SecureContextOptions | undefined): http.Server | https.Server {
  if (tls === undefined) {
    return http.createServer(SERVER_OPTIONS);
  }

  // Health checks need no client certificate, so the handshake accepts every client, and the
  // authentication middleware verifies the certificate per request.
  const clientAuth = { requestCert: tls.ca !== undefined, rejectUnauthorized: false };
  return https.createServer({
    ...SERVER_OPTIONS,
    ...tls,
    ...clientAuth,
    handshakeTimeout: HEADERS_TIMEOUT_MS,
  });
}

/** `rawPacket` is the last chunk that the parser has received. */
type ParserError = NodeJS.ErrnoException & { rawPacket?: Buffer };

/** Matches a request line that is too long for any valid key, even with every byte escaped. */
const LONG_URL = /^[A-Z]+ \S{8192}/;

/** Translates an error from Node's HTTP parser into an API error. */
function translateClientError({ code, rawPacket }: ParserError): DndError {
  // Node's parser counts the URL as part of the headers. If the URL has caused the overflow, tell
  // the client that its key is too long, instead of blaming the headers.
  if (code === "HPE_HEADER_OVERFLOW" && LONG_URL.test(rawPacket?.toString("latin1") ?? "")) {
    const message = "The URL is too long: a key or a prefix can have at most 2,048 bytes";
    return new DndError("key-too-large", message);
  }

  switch (code) {
    case "HPE_HEADER_OVERFLOW":
      return new DndError("headers-too-large", `Request headers exceed ${MAX_HEADER_BYTES} bytes`);
    case "ERR_HTTP_REQUEST_TIMEOUT":
      return new DndError(
        "timeout",
        `Timed out after ${HEADERS_TIMEOUT_MS} ms reading the headers`,
        { outcome: "not-applied" },
      );
    default:
      return invalidArgument(`Malformed HTTP request (${code})`);
  }
}
