import {
  type AdminApi,
  checkArgument,
  checkOptions,
  CLUSTER_TIME,
  type ClusterTimeSource,
  type ConsistencyLevel,
  createDegradedReporter,
  DEFAULT_TIMEOUT_MS,
  type DegradedOptions,
  guardMethods,
  invalidArgument,
  type KeyValue,
  type OptionTypes,
} from "@dnd/api";
import { createAdminApi, waitUntilReady } from "./http/admin/admin.ts";
import { createFetchClient, type Fetch, type HttpClient } from "./http/runtime/http_client.ts";
import { createKeyValueApi } from "./http/key_value.ts";
import {
  createNodeHttpClient,
  hasNodeModules,
  isNodeJs,
  type TlsOptions,
} from "./http/runtime/node_http_client.ts";
import { spreadOrder } from "./http/failover/node_selector.ts";
import { withQuery } from "./http/paths.ts";
import { streamBytes } from "./http/stream.ts";
import { sendTransactionText } from "./http/transaction.ts";
import { Transport } from "./http/transport.ts";

/** The default port of a node's HTTP API. The Fetch standard blocks it because X11 uses it. */
const BLOCKED_PORT = "6000";

/** An administrative call should reach its own node even if that is busy. */
const ADMIN_HEDGE_DELAY_MS = 1_000;

const CLIENT_LEVELS = ["one", "prefer-quorum", "quorum"] as const;

/** Options for {@linkcode createClient}. */
export interface ClientOptions extends TlsOptions, DegradedOptions {
  /**
   * Base URLs of nodes in one cluster, such as `http://10.0.0.7:6080`. List them all: clients
   * spread over the URLs, and fail over between them.
   */
  urls: readonly string[];
  /** The bearer token, if the nodes require authentication. */
  token?: string | undefined;
  /** The default total time of a call, including retries, in milliseconds. Default: 10,000. */
  timeoutMs?: number | undefined;
  /**
   * The default `r` and `w` of all calls. Default: none is sent, so the node decides, which is
   * normally for `prefer-quorum`. With that level named here, `get()` returns degraded values too.
   */
  consistency?: (typeof CLIENT_LEVELS)[number] | undefined;
  /**
   * Whether calls on single keys that are made in the same turn of the event loop share a request.
   * Each keeps its own result, options and retries, and calls on one key run in the order in which
   * they were made. Default: true.
   */
  autoBatch?: boolean | undefined;
  /**
   * Sends the requests, for example through a proxy. Default: `node:http` on Node.js, and the
   * global `fetch` elsewhere. It is called once per batch, in the asynchronous context of the first
   * caller. Set `autoBatch` to false if it needs the context of each call. Because `fetch` may send
   * a request twice, puts and deletes are then atomic updates, which cost more.
   */
  fetch?: Fetch | undefined;
  /**
   * Makes the first URL the home, and lets a proxy choose the node by the client's address, so that
   * successive `dnd` commands read each other's writes.
   *
   * @internal
   */
  inOrder?: boolean | undefined;
}

const OPTION_TYPES: OptionTypes<ClientOptions> = {
  urls: "an array",
  token: "a string",
  timeoutMs: "a number",
  consistency: "a string",
  onDegraded: "a function",
  autoBatch: "a boolean",
  fetch: "a function",
  ca: "anything",
  cert: "a string or bytes",
  key: "a string or bytes",
  inOrder: "a boolean",
};

/** The key-value and administration APIs of a cluster, over HTTP. */
export interface Client extends KeyValue, AdminApi {}

/**
 * Creates a client for a cluster. No connection is opened until the first call.
 *
 * Each client picks one of the URLs as its home, and sends its reads and writes there. If that node
 * fails, is slow to respond or has no majority, the client repeats its calls on another, and stays
 * there until the home has recovered. A repeated write takes effect only once. Except at the level
 * `one`, a call on a single key goes to a replica of the key (Dynamo, section 6.4).
 * Administrative calls, such as `metrics` and `join`, go to the first URL that works.
 *
 * @throws {DndError} `invalid-argument` if `urls` is empty, or contains a URL that is malformed or
 * that a browser blocks; if `ca`, `cert` or `key` is set in a browser or together with `fetch`; if
 * `cert` and `key` are not a pair; or if `consistency` is not `one`, `prefer-quorum` or `quorum`
 *
 * @example
 * ```ts
 * import { createClient } from "@dnd/client";
 *
 * const dnd = createClient({ urls: ["http://127.0.0.1:6080"] });
 * const { version } = await dnd.put("user/1", { name: "Jack" });
 * await dnd.put("user/1", { name: "Jill" }, { ifMatch: version });
 * await dnd.close();
 * ```
 */
export function createClient(options: ClientOptions): Client {
  checkOptions("createClient()", options, OPTION_TYPES);
  checkArgument("urls of createClient()", options?.urls, "an array");
  const urls = options.urls.map(parseBaseUrl);
  if (urls.length === 0) {
    throw invalidArgument("Cannot create a client: urls must contain at least one URL");
  }
  const { consistency } = options;
  if (consistency !== undefined && !CLIENT_LEVELS.includes(consistency)) {
    throw invalidArgument(
      `Invalid consistency ${JSON.stringify(consistency)} of createClient(): use one of ` +
        `${CLIENT_LEVELS.join(", ")}, or set r or w in each call`,
    );
  }

  return createClientOver(createHttpClient(urls, options), { ...options, urls });
}

/** Assembles a client from valid options. */
export function createClientOver(http: HttpClient, options: ClientOptions): Client {
  const { urls, consistency, timeoutMs = DEFAULT_TIMEOUT_MS } = options;
  const shared = { token: parseToken(options.token), timeoutMs, http };
  const transport = new Transport({
    ...shared,
    consistency,
    reportDegraded: createDegradedReporter(options),
    urls: options.inOrder ? urls : spreadOrder(urls),
  });
  // What an administrative call reports or does depends on its node, so that is not left to chance.
  const adminTransport = new Transport({ ...shared, urls, minHedgeDelayMs: ADMIN_HEDGE_DELAY_MS });
  const close = async (): Promise<void> => {
    transport.close();
    adminTransport.close();
  };

  const client: Client & ClusterTimeSource = {
    ...createKeyValueApi(transport, { autoBatch: options.autoBatch ?? true }),
    ...createAdminApi(adminTransport, transport),
    ready: (callOptions) => waitUntilReady(transport, callOptions),
    close,
    [Symbol.asyncDispose]: close,
    [CLUSTER_TIME]: () => transport.clock.now(),
  };
  guardMethods(client);
  return client;
}

/**
 * Yields the bytes of `GET /snapshot`, from the first of the URLs that can send one. It does not
 * verify them, as `dnd snapshot save` does. `timeoutMs` limits each wait for data, and should allow
 * the node minutes to catch up first.
 *
 * @throws {DndError} the errors of that route; `unreachable` if the stream is interrupted
 */
export async function* downloadSnapshot(
  options: ClientOptions & { timeoutMs: number },
  query: { r?: ConsistencyLevel; partial?: boolean } = {},
): AsyncGenerator<Uint8Array, void> {
  const transport = createBareTransport(options);
  const path = withQuery("/snapshot", query);
  const request = { action: "save a snapshot", method: "GET", path, isWrite: false };
  try {
    yield* streamBytes(transport, request);
  } finally {
    transport.close();
  }
}

/**
 * Sends the JSON text of `POST /transaction` as it is, with the failover of `transaction()`, and
 * returns the text of the response. It is for tools that pass on JSON, as `dnd transaction` does.
 *
 * @throws {DndError} the errors of that route
 */
export async function postTransaction(
  options: ClientOptions,
  body: string,
  query: { w?: ConsistencyLevel } = {},
): Promise<string> {
  const transport = createBareTransport(options);
  try {
    const response = await sendTransactionText(transport, body, query);
    return new TextDecoder().decode(response.body);
  } finally {
    transport.close();
  }
}

/** Creates the transport for a single request. */
function createBareTransport(options: ClientOptions): Transport {
  const { token, timeoutMs = DEFAULT_TIMEOUT_MS } = options;
  const urls = options.urls.map(parseBaseUrl);
  const http = createHttpClient(urls, options);
  return new Transport({ urls, token: parseToken(token), timeoutMs, http });
}

/** Chooses the fastest HTTP implementation that supports the URLs and the options. */
function createHttpClient(urls: string[], options: ClientOptions): HttpClient {
  const { fetch, ca, cert, key } = options;
  const hasTlsOptions = (ca ?? cert ?? key) !== undefined;
  const blockedUrl = urls.find((url) => new URL(url).port === BLOCKED_PORT);
  const prefersNodeHttp = isNodeJs() || hasTlsOptions || blockedUrl !== undefined;
  if (fetch === undefined && prefersNodeHttp && hasNodeModules()) {
    return createNodeHttpClient(options);
  }

  if (hasTlsOptions) {
    throw invalidArgument("Cannot use ca, cert or key with fetch: configure TLS in fetch itself");
  }
  if (fetch === undefined && blockedUrl !== undefined) {
    throw invalidArgument(
      `Cannot use ${blockedUrl}: fetch blocks port ${BLOCKED_PORT} as unsafe. ` +
        "Use the node's web port, 6080 by default",
    );
  }
  return createFetchClient(fetch);
}

/**
 * Drops the whitespace around a token, such as the line ending of its file. A header that cannot be
 * sent would otherwise make every node look unreachable.
 */
function parseToken(text: string | undefined): string | undefined {
  const token = text?.trim();
  if (token !== undefined && /[^ -~]/.test(token)) {
    throw invalidArgument(
      "Invalid token: it contains a line break, or another character that is not printable ASCII. " +
        "Pass exactly one token",
    );
  }
  return token;
}

/** Validates a node's URL and returns it without a query or trailing slash. */
function parseBaseUrl(text: string): string {
  const url = URL.parse(text);
  if (url === null || !/^https?:$/.test(url.protocol)) {
    throw invalidArgument(`Invalid URL ${JSON.stringify(text)}: expected http(s)://host:port`);
  }

  return url.origin + url.pathname.replace(/\/$/, "");
}
