// On Node.js, `node:http` takes a fraction of the CPU time of `fetch`, accepts a client certificate
// and does not block port 6000. Its modules are looked up instead of imported, so that bundlers
// for browsers never see them. That rules out undici, which has to be imported, and whose loading
// would also slow down every short command.
import type { Agent, ClientRequest, IncomingMessage, RequestOptions } from "node:http";
import type { AgentOptions } from "node:https";
import type { Readable } from "node:stream";
import { DndError, hasCode, invalidArgument } from "@dnd/api";
import {
  clearTimeout,
  connectOptions,
  MAX_TIMEOUT_MS,
  nextPoll,
  performance,
  setTimeout,
} from "@dnd/async";
import {
  createChannelNamer,
  type HttpClient,
  type HttpRequest,
  type HttpResponse,
} from "./http_client.ts";

/** Shorter than the keep-alive timeout of common proxies, which close without a response. */
const IDLE_TIMEOUT_MS = 4_000;

/** Includes the TLS handshake, but not the lookup of the name, which a retry would not speed up. */
const MAX_CONNECT_MS = 5_000;

/** After a pause this long between two requests, the process may have been blocked or suspended. */
const PAUSE_MS = 100;

const DECOMPRESSORS = new Map<string, "createUnzip" | "createBrotliDecompress">([
  ["gzip", "createUnzip"],
  ["x-gzip", "createUnzip"],
  ["deflate", "createUnzip"],
  ["br", "createBrotliDecompress"],
]);

/** PEM-encoded TLS material for HTTPS connections. Not available in browsers, or with `fetch`. */
export interface TlsOptions {
  /** The certificate authorities to trust. Default: those of the runtime. */
  ca?: string | Uint8Array | undefined;
  /** The client certificate, for mutual TLS. Default: none. */
  cert?: string | Uint8Array | undefined;
  /** The private key of the client certificate. */
  key?: string | Uint8Array | undefined;
}

/** Each node has its own pool, so that failed checks of one close no connections to another. */
interface Origin extends Pick<RequestOptions, "hostname" | "port"> {
  http: {
    request(options: RequestOptions): ClientRequest;
    Agent: new (options: AgentOptions) => Agent;
  };
  pool: Agent;
}

const runtime = (globalThis as { process?: Partial<NodeJS.Process> }).process;

/** Whether the runtime provides the modules of Node.js, as Deno and Bun also do. */
export function hasNodeModules(): boolean {
  return runtime?.getBuiltinModule !== undefined;
}

/** Whether the runtime is Node.js itself. Those that imitate it have a faster, native `fetch`. */
export function isNodeJs(): boolean {
  const { navigator } = globalThis as { navigator?: { userAgent?: string } };
  return hasNodeModules() && !/^(Deno|Bun|Cloudflare)/.test(navigator?.userAgent ?? "");
}

/** Sends requests with `node:http` and `node:https`, over keep-alive connections. */
export function createNodeHttpClient(options: TlsOptions & { inOrder?: boolean }): HttpClient {
  const { ca, cert, key, inOrder } = options;
  checkClientCertificate({ cert, key });
  const origins = new Map<string, Origin>();
  const agentOptions: AgentOptions = {
    ...({ ca, cert, key } as AgentOptions),
    keepAlive: true,
    timeout: IDLE_TIMEOUT_MS,
  };
  const headersOf = createChannelNamer({ startsByAddress: inOrder === true });

  /** By the wall clock, which also runs while the machine is suspended. */
  let usedAt = Date.now();
  let resuming: Promise<void> | undefined;

  function createOrigin(text: string): Origin {
    const url = new URL(text);
    const moduleName = url.protocol === "https:" ? "node:https" : "node:http";
    const http = process.getBuiltinModule(moduleName as "node:https");
    const { hostname, port } = process.getBuiltinModule("node:url").urlToHttpOptions(url);
    return { http, hostname, port, pool: new http.Agent(agentOptions) };
  }

  function send(url: string, httpRequest: HttpRequest): Promise<HttpResponse> {
    const { method, body, signal, needsNewConnection, connectTimeoutMs = Infinity } = httpRequest;
    const startedAt = performance.now();
    // The path is percent-encoded already, so only the origin is parsed, and only once.
    const pathStart = url.indexOf("/", "https://".length);
    const origin = url.slice(0, pathStart);
    const { http, hostname, port, pool } = origins.getOrInsertComputed(origin, createOrigin);
    const agent = needsNewConnection ? new http.Agent({ ...agentOptions, keepAlive: false }) : pool;

    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const request = http.request({
        hostname,
        port,
        path: url.slice(pathStart),
        method,
        headers: headersOf(httpRequest),
        agent,
        ...connectOptions(connectTimeoutMs),
      });
      // The option `signal` does the same, at the cost of several more listeners.
      const abort = () => {
        if (!request.destroyed) {
          if (isTimeout(signal.reason)) {
            closeIdleConnections(agent);
          }
          request.destroy();
        }
      };
      signal.addEventListener("abort", abort);
      // A signal is collected late, and would keep all calls of a batch in memory until then.
      request.on("close", () => signal.removeEventListener("abort", abort));
      let isConnected = request.reusedSocket;
      if (!isConnected) {
        const endsAt = startedAt + connectTimeoutMs;
        limitConnectTime(request, { endsAt, onConnect: () => (isConnected = true) });
      }
      request.on("response", (response) => resolve(toHttpResponse(response)));
      request.on("error", (error) => {
        if (!signal.aborted) {
          closeIdleConnections(agent);
        }
        // From `syscall`, the transport knows that nothing was sent.
        reject(isConnected ? error : Object.assign(error, { syscall: "connect" }));
      });
      request.end(body);
    });
  }

  /**
   * A process that was blocked has not noticed which connections the nodes have closed meanwhile. A
   * request on one of them would fail, and make the client leave a healthy node.
   */
  async function discardStaleConnections(pauseMs: number): Promise<void> {
    if (pauseMs > IDLE_TIMEOUT_MS) {
      origins.forEach(({ pool }) => closeIdleConnections(pool));
    }

    await nextPoll();
    resuming = undefined;
  }

  return {
    // Other runtimes build these modules on their `fetch`.
    mayResend: !isNodeJs(),
    request(url, request) {
      const now = Date.now();
      const pauseMs = Math.abs(now - usedAt);
      usedAt = now;
      if (pauseMs > PAUSE_MS) {
        resuming = discardStaleConnections(pauseMs);
      }
      return resuming === undefined ? send(url, request) : resuming.then(() => send(url, request));
    },
    close() {
      origins.forEach(({ pool }) => pool.destroy());
    },
  };
}

/** Includes the reason of a caller's `AbortSignal.timeout()`. */
function isTimeout(reason: unknown): boolean {
  return (reason as Error | null)?.name === "TimeoutError" || hasCode(reason, "timeout");
}

/**
 * Whatever has broken or silenced one connection, such as a restarted firewall, has probably done
 * the same to the idle ones. Each of them would fail another call.
 */
function closeIdleConnections({ freeSockets }: Agent): void {
  for (const socket of Object.values(freeSockets).flat()) {
    socket?.destroy();
  }
}

/**
 * Validates the client certificate early. An agent would silently ignore a certificate without a
 * key or the reverse, and would fail every request with an OpenSSL error if the two do not match.
 */
function checkClientCertificate({ cert, key }: TlsOptions): void {
  if (cert === undefined && key === undefined) {
    return;
  }
  if (cert === undefined || key === undefined) {
    throw invalidArgument("Cannot use a client certificate: set both the certificate and its key");
  }

  try {
    process.getBuiltinModule("node:tls").createSecureContext({ cert, key } as AgentOptions);
  } catch (error) {
    throw invalidArgument(
      `Cannot use the client certificate and key (${(error as Error).message}). ` +
        "They must be the contents of PEM files that belong together",
      error,
    );
  }
}

/**
 * Fails a request that has no connection at `endsAt`, or `MAX_CONNECT_MS` after its lookup.
 *
 * @param endsAt by the monotonic clock. It is not a duration, because loading the certificate
 *   authorities may have taken long. If that moved this limit beyond the call's own, a write that
 *   was never sent would have an unknown outcome.
 */
function limitConnectTime(
  request: ClientRequest,
  { endsAt, onConnect }: { endsAt: number; onConnect: () => void },
): void {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const failAfter = (maxMs: number, problem: string) => {
    const timeoutMs = Math.max(Math.min(endsAt - performance.now(), maxMs), 0);
    const fail = () => request.destroy(new Error(`${problem} after ${timeoutMs.toFixed()} ms`));
    clearTimeout(timer);
    timer = setTimeout(fail, timeoutMs);
  };
  const onAddress = () => failAfter(MAX_CONNECT_MS, "no connection");
  const stop = () => {
    clearTimeout(timer);
    onConnect();
  };

  if (process.getBuiltinModule("node:net").isIP(request.host) === 0) {
    failAfter(MAX_TIMEOUT_MS, `no answer from DNS for ${request.host}`);
  } else {
    onAddress();
  }
  request.once("close", () => clearTimeout(timer));
  request.once("socket", (socket) => {
    if (socket.connecting) {
      socket.once("lookup", onAddress);
      socket.once(request.protocol === "https:" ? "secureConnect" : "connect", stop);
    } else {
      stop();
    }
  });
}

function toHttpResponse(response: IncomingMessage): HttpResponse {
  return {
    status: response.statusCode ?? 0,
    headers: { get: (name) => response.headers[name]?.toString() ?? null },
    bytes: () =>
      new Promise((resolve, reject) => {
        const chunks: Buffer[] = [];
        const body = decodedBody(response);
        body.on("error", reject).on("data", (chunk: Buffer) => chunks.push(chunk));
        body.on("end", () => resolve(concatenate(chunks)));
      }),
    chunks: () => readChunks(decodedBody(response)),
  };
}

/** Unlike that of `Buffer.concat`, the result has its own memory, and is no part of a pool. */
function concatenate(chunks: readonly Buffer[]): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(chunks.reduce((sum, { length }) => sum + length, 0));
  let offset = 0;
  for (const chunk of chunks) {
    bytes.set(chunk, offset);
    offset += chunk.length;
  }
  return bytes;
}

/** Yields all that has arrived even if the body is cut off, because its end may give the reason. */
async function* readChunks(body: Readable): AsyncGenerator<Buffer, void> {
  try {
    yield* body;
  } catch (error) {
    if (body.readableLength > 0) {
      yield body.read(body.readableLength) as Buffer;
    }
    throw error;
  }
}

/** The client asks for no compression, but a proxy may apply it anyway. */
function decodedBody(response: IncomingMessage): Readable {
  const encoding = response.headers["content-encoding"]?.toLowerCase() ?? "identity";
  if (encoding === "identity") {
    return response;
  }

  const factory = DECOMPRESSORS.get(encoding);
  if (factory === undefined) {
    response.destroy();
    const message = `Invalid response: the content encoding ${encoding} is not supported`;
    throw new DndError("invalid-response", message, { outcome: "unknown" });
  }

  const decompressor = process.getBuiltinModule("node:zlib")[factory]();
  // The reader of the decompressor gets the errors of both streams.
  return process.getBuiltinModule("node:stream").pipeline(response, decompressor, () => {});
}
