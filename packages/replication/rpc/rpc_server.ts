import { constants } from "node:crypto";
import { once } from "node:events";
import http, { type IncomingMessage, type ServerResponse } from "node:http";
import https from "node:https";
import type { AddressInfo, Socket } from "node:net";
import { DndError } from "@dnd/api";
import { Semaphore } from "@dnd/async";
import {
  encodeUnchecked,
  PROTOCOL_REVISION,
  PROTOCOL_VERSION,
  type Psk,
  RPC_CONTENT_TYPE,
  RPC_ERROR_STATUS,
  RPC_HEADERS,
  RPC_NAMES,
  RPC_STREAM_PATH,
  RPC_WEBSOCKET_PATH,
  type RpcErrorCode,
  type RpcName,
  rpcPath,
} from "@dnd/protocol";
import type { RejectionReason } from "../events.ts";
import { isRpcName, RPCS } from "./catalog.ts";
import {
  type ConnectionLimits,
  ConnectionTable,
  DEFAULT_LIMITS,
  type Exchange,
  overloadedError,
} from "./connection_table.ts";
import { MAX_FRAME_BYTES } from "./frames.ts";
import {
  findRevisionMismatch,
  type PeerIdentity,
  readBody,
  REVISION_HEADER,
  TLS_OPTIONS,
} from "./http.ts";
import { serveStream } from "./stream_server.ts";
import { type Admit, isRpcError, publicReason, type RpcHandler } from "./transport.ts";
import {
  type Call,
  MAX_BODY_BYTES,
  MAX_PREFIX_BYTES,
  supportsWebSockets,
  unsupportedRuntimeError,
} from "./websocket.ts";
import { acceptWebSocket, isHandshake, serveCalls, type Service } from "./websocket_server.ts";

/** Concurrency limits for the RPCs marked `isExpensive`. All paced requests share the second. */
const MAX_CONCURRENT_PER_RPC = 8;
const MAX_CONCURRENT_PACED = 16;

const LOWER_CASE_HEADERS = new Map<string, string>(
  Object.values(RPC_HEADERS).map((name) => [name, name.toLowerCase()]),
);
const RPC_BY_PATH = new Map(RPC_NAMES.map((name) => [rpcPath(name), name]));

export interface RpcServerOptions {
  /** Called whenever a limit refuses a request or closes a connection. */
  onRejection?: (reason: RejectionReason) => void;
  /** Called if a handler fails unexpectedly, or a connection cannot be accepted. */
  onError?: (error: unknown) => void;
  /** Overrides the limits that the protocol's SPEC.md lists. */
  limits?: Partial<ConnectionLimits>;
}

/** Serves RPCs to nodes over WebSockets, and to tools over HTTP, with the same limits. */
export class RpcServer {
  readonly #identity: PeerIdentity;
  readonly #handler: RpcHandler;
  readonly #server: http.Server | https.Server;
  readonly #connections: ConnectionTable;
  readonly #slots = new Map(
    RPC_NAMES.filter((name) => RPCS[name].isExpensive).map((name) => [
      name,
      new Semaphore(MAX_CONCURRENT_PER_RPC),
    ]),
  );
  readonly #pacedSlots = new Semaphore(MAX_CONCURRENT_PACED);
  readonly #options: RpcServerOptions;
  /** The identity of the key that each encrypted connection was opened with. */
  readonly #keyIdBySocket = new Map<Socket, string>();
  #psks: readonly Psk[];

  constructor(identity: PeerIdentity, handler: RpcHandler, options: RpcServerOptions = {}) {
    const limits = { ...DEFAULT_LIMITS, ...options.limits };
    this.#options = options;
    this.#connections = new ConnectionTable(limits, (reason) => options.onRejection?.(reason));
    this.#identity = identity;
    this.#handler = handler;
    this.#psks = identity.psks;

    const httpOptions: http.ServerOptions = supportsWebSockets()
      ? { shouldUpgradeCallback: isHandshake }
      : {};
    const isEncrypted = identity.psks.length > 0;
    this.#server = isEncrypted
      ? https.createServer({
          ...httpOptions,
          ...TLS_OPTIONS,
          pskCallback: (socket, keyId) => this.#selectKey(socket, keyId),
          // Disable session tickets, which would let a client reconnect after its key was removed.
          secureOptions: constants.SSL_OP_NO_TICKET,
        })
      : http.createServer(httpOptions);
    this.#server.keepAliveTimeout = limits.idleMs;
    this.#server.on("connection", (socket: Socket) => this.#connections.add(socket));
    this.#server.on("error", (error) => {
      // Skip errors from before the server is listening, because `listen()` rejects with them.
      if (this.#server.listening) {
        this.#options.onError?.(error);
      }
    });
    this.#server.on("request", (request: IncomingMessage, response: ServerResponse) => {
      void this.#serve(request, response);
    });
    if (supportsWebSockets()) {
      this.#server.on("upgrade", (request: IncomingMessage, _socket: Socket, head: Buffer) => {
        this.#upgrade(request, head);
      });
    }
  }

  /**
   * Starts accepting connections.
   *
   * @param port 0 for any free port
   * @returns the bound port
   */
  async listen(port: number, address: string): Promise<number> {
    this.#server.listen({ port, host: address, exclusive: true });
    await once(this.#server, "listening");
    return (this.#server.address() as AddressInfo).port;
  }

  /** Switches to new keys. Closes the connections whose key is not among them. */
  setKeys(psks: readonly Psk[]): void {
    this.#psks = psks;
    for (const [socket, keyId] of this.#keyIdBySocket) {
      if (!psks.some(({ identity }) => identity === keyId)) {
        socket.destroy();
      }
    }
  }

  async close(): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    this.#connections.closeAll();
    await closed;
  }

  #selectKey(socket: Socket, keyId: string): Psk["psk"] | null {
    const key = this.#psks.find(({ identity }) => identity === keyId);
    if (key === undefined) {
      return null;
    }

    this.#keyIdBySocket.set(socket, keyId);
    socket.once("close", () => this.#keyIdBySocket.delete(socket));
    return key.psk;
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const exchange = this.#connections.begin(request.socket);
    if (exchange === undefined) {
      return;
    }
    response.once("finish", () => this.#connections.end(exchange));

    try {
      const name = parseRpcName(request);
      this.#checkHeaders(request);

      const call = { name, body: await this.#readBody(request, name, exchange) };
      respond(response, 200, await this.#execute(request, call, exchange));
    } catch (error) {
      const { code, body } = this.#refuse(request, error);

      // Close the connection, so that the rest of the refused request need not be read.
      if (!request.readableEnded) {
        response.setHeader("Connection", "close");
      }
      respond(response, RPC_ERROR_STATUS[code], body);
    }
  }

  #upgrade(request: IncomingMessage, head: Buffer): void {
    // Ignore socket errors, which close the socket anyway. Node.js removes its own listener on an
    // upgrade, so a connection reset would otherwise be an uncaught exception.
    request.socket.on("error", () => {});
    const isStream = request.url === RPC_STREAM_PATH;
    try {
      if (request.url !== RPC_WEBSOCKET_PATH && !isStream) {
        throw unknownPathError(request.url ?? "");
      }
      this.#checkHeaders(request);
    } catch (error) {
      const { code, body } = this.#refuse(request, error);
      refuseUpgrade(request.socket, RPC_ERROR_STATUS[code], body);
      return;
    }

    const service: Service = {
      connections: this.#connections,
      refuse: (error) => this.#refuse(request, error).body,
      execute: (call, exchange) => this.#execute(request, call, exchange),
    };
    const maxPayload = isStream ? MAX_FRAME_BYTES : MAX_PREFIX_BYTES + MAX_BODY_BYTES;
    acceptWebSocket(request, head, maxPayload, (webSocket) =>
      (isStream ? serveStream : serveCalls)(webSocket, request.socket, service),
    );
  }

  /** Runs a complete request, and counts its response against the byte budget. */
  async #execute(
    request: IncomingMessage,
    { name, body }: Call,
    exchange: Exchange,
  ): Promise<Uint8Array> {
    if (!isRpcName(name)) {
      throw new DndError("unknown-rpc", `Expected one of the RPCs ${RPC_NAMES.join(", ")}`);
    }
    checkSize(name, body.length);
    // Check the cluster id on every call, because it may have changed since the handshake.
    this.#checkClusterId(request);

    const senderId = headerOf(request, RPC_HEADERS.from);
    let response: Uint8Array;
    this.#connections.beginHandler(exchange);
    try {
      response = await this.#handler(name, body, senderId, this.#admission(request, name, body));
    } finally {
      this.#connections.endHandler(exchange);
    }

    if (!this.#connections.charge(exchange, response.length)) {
      throw overloadedError();
    }
    return response;
  }

  /** Reports a failure, and encodes it for the caller. */
  #refuse({ socket }: IncomingMessage, error: unknown): { code: RpcErrorCode; body: Uint8Array } {
    const code = isRpcError(error) ? error.code : "internal";
    if (code === "internal") {
      this.#options.onError?.(error);
    }
    const isRejection = code === "overloaded" || code === "invalid-request";
    if (isRejection && !socket.destroyed) {
      this.#options.onRejection?.(code);
    }

    const { cluster, id: nodeId } = this.#identity;
    const body = encodeUnchecked("RpcError", {
      code,
      message: publicReason(error),
      cluster,
      nodeId,
    });
    return { code, body };
  }

  /** Reads a request's body, and counts it against the byte budget as it arrives. */
  #readBody(request: IncomingMessage, name: RpcName, exchange: Exchange): Promise<Uint8Array> {
    checkSize(name, Number(request.headers["content-length"] ?? 0));
    return readBody(request, (bytes, totalBytes) => {
      checkSize(name, totalBytes);
      if (!this.#connections.charge(exchange, bytes)) {
        throw overloadedError();
      }
    }).catch((cause: unknown) => {
      throw isRpcError(cause)
        ? cause
        : new DndError("invalid-request", `The ${name} request is truncated`, { cause });
    });
  }

  /** Returns a function that applies the RPC's concurrency limit, or undefined if none applies. */
  #admission({ socket }: IncomingMessage, name: RpcName, body: Uint8Array): Admit | undefined {
    const slots = this.#slots.get(name);
    // Exempt a probe, which is a Read of no keys. If it queued behind reads from a stalled disk,
    // the caller would consider this node unreachable.
    const isProbe = name === "Read" && body.length === 0;
    if (slots === undefined || isProbe) {
      return undefined;
    }

    return (serve, priority) =>
      (priority === "paced" ? this.#pacedSlots : slots).run(() => {
        if (socket.destroyed) {
          throw new DndError("unavailable", "The caller has disconnected");
        }
        return serve();
      });
  }

  #checkHeaders(request: IncomingMessage): void {
    const { cluster, id } = this.#identity;

    // Refuse browsers, which send an Origin header. With DNS rebinding, a web page could otherwise
    // make a same-origin request, and set the headers that are checked below.
    if (request.headers.origin !== undefined) {
      throw new DndError("browser-request", "The peer port does not accept browser requests");
    }

    // Check the protocol revision only for members. Tools send neither of these headers, and depend
    // only on the message schema.
    const isFromMember =
      (headerOf(request, RPC_HEADERS.from) ?? headerOf(request, RPC_HEADERS.revision)) !==
      undefined;
    const mismatch = isFromMember ? findRevisionMismatch(request) : undefined;
    if (mismatch !== undefined) {
      throw mismatch;
    }
    if (headerOf(request, RPC_HEADERS.cluster) !== encodeURIComponent(cluster)) {
      const message = `This node belongs to the cluster ${JSON.stringify(cluster)}`;
      throw new DndError("wrong-cluster", `${message}: check the ${RPC_HEADERS.cluster} header`);
    }

    this.#checkClusterId(request);
    if (headerOf(request, RPC_HEADERS.to) !== id) {
      throw new DndError("wrong-node", `This is node ${id}: check the ${RPC_HEADERS.to} header`);
    }
  }

  #checkClusterId(request: IncomingMessage): void {
    const ownClusterId = this.#identity.clusterId?.();
    const callerClusterId = headerOf(request, RPC_HEADERS.clusterId) ?? ownClusterId;
    if (callerClusterId !== ownClusterId) {
      const where =
        ownClusterId === undefined ? "no cluster yet" : `another cluster (id ${ownClusterId})`;
      throw new DndError("wrong-cluster", `This node is in ${where}`);
    }
  }
}

function checkSize(name: RpcName, bytes: number): void {
  const limit = RPCS[name].limits.bytes;
  if (bytes > limit) {
    throw new DndError("invalid-request", `The ${name} request exceeds ${limit} bytes`);
  }
}

function parseRpcName({ method, url = "" }: IncomingMessage): RpcName {
  const name = RPC_BY_PATH.get(url);
  if (method === "POST" && name !== undefined) {
    return name;
  }
  const isUnservedHandshake = url === RPC_WEBSOCKET_PATH && !supportsWebSockets();
  throw isUnservedHandshake ? unsupportedRuntimeError() : unknownPathError(url);
}

function unknownPathError(url: string): DndError {
  const version = /^\/dnd\.v(\d{1,9})\./.exec(url)?.[1];
  if (version !== undefined && Number(version) !== PROTOCOL_VERSION) {
    return new DndError(
      "unsupported-version",
      `Protocol version ${version} is not supported: this node uses version ${PROTOCOL_VERSION}`,
    );
  }
  if (version !== undefined) {
    return new DndError(
      "unknown-rpc",
      `Expected a POST to one of the RPCs ${RPC_NAMES.join(", ")}`,
    );
  }
  return new DndError(
    "unknown-rpc",
    "This port serves RPCs between nodes. The REST API is on another port (--server-port)",
  );
}

function headerOf({ headers }: IncomingMessage, name: string): string | undefined {
  return headers[LOWER_CASE_HEADERS.get(name) ?? name]?.toString();
}

function respond(response: ServerResponse, status: number, body: Uint8Array): void {
  response.sendDate = false;
  response.writeHead(status, {
    "Content-Type": RPC_CONTENT_TYPE,
    "Content-Length": body.length,
    [RPC_HEADERS.revision]: PROTOCOL_REVISION,
  });
  response.end(body);
}

function refuseUpgrade(socket: Socket, status: number, body: Uint8Array): void {
  const lines = [
    `HTTP/1.1 ${status} ${http.STATUS_CODES[status]}`,
    "Connection: close",
    REVISION_HEADER,
    `Content-Type: ${RPC_CONTENT_TYPE}`,
    `Content-Length: ${body.length}`,
  ];
  socket.write(`${lines.join("\r\n")}\r\n\r\n`);
  socket.end(body, () => socket.destroy());
}
