import { type AdminApi, invalidArgument, type KeyValue } from "@dnd/api";
import { createAdminApi, waitUntilReady } from "./http/admin.ts";
import { createKeyValueApi } from "./http/key_value.ts";
import type { Fetch } from "./http/request.ts";
import { Transport } from "./http/transport.ts";

const DEFAULT_TIMEOUT_MS = 10_000;

/** The default port of a node's HTTP API. The Fetch standard blocks it because X11 uses it. */
const BLOCKED_PORT = "6000";

/** Options for {@linkcode createClient}. */
export interface ClientOptions {
  /**
   * Base URLs of nodes in one cluster, such as `http://10.0.0.7:6080`. List several to enable
   * failover.
   */
  urls: readonly string[];
  /** The bearer token, if the nodes require authentication. */
  token?: string;
  /** The default timeout of a call, including retries, in milliseconds. Default: 10,000. */
  timeoutMs?: number;
  /** Replaces the global `fetch`, for example to present a TLS client certificate. */
  fetch?: Fetch;
}

/** The key-value and administration APIs of a cluster, over HTTP. */
export interface Client extends KeyValue, AdminApi {}

/**
 * Creates a client for a cluster. No connection is opened until the first call.
 *
 * The client sends every request to one node until that node fails, then fails over to the next
 * URL. Reads are retried. A write is retried only if it is known not to have been applied.
 *
 * @throws {DndError} `invalid-argument` if `urls` is empty, or contains a URL that is malformed or
 * that `fetch` blocks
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
  const usesGlobalFetch = options.fetch === undefined;
  const urls = options.urls.map((url) => parseBaseUrl(url, { usesGlobalFetch }));
  if (urls.length === 0) {
    throw invalidArgument("Cannot create a client: urls must contain at least one URL");
  }

  const transport = new Transport({
    urls,
    token: options.token,
    timeoutMs: options.timeoutMs ?? DEFAULT_TIMEOUT_MS,
    fetch: options.fetch ?? globalFetch(),
  });
  const close = async (): Promise<void> => transport.close();

  return {
    ...createKeyValueApi(transport),
    ...createAdminApi(transport),
    ready: (callOptions) => waitUntilReady(transport, callOptions),
    close,
    [Symbol.asyncDispose]: close,
  };
}

/**
 * Returns the runtime's own `fetch`. Next.js replaces the global one with a wrapper that treats
 * each request as data of the page being rendered, and that never sends it during a prerender.
 */
function globalFetch(): Fetch {
  const fetch: Fetch & { _nextOriginalFetch?: Fetch } = globalThis.fetch;
  return fetch._nextOriginalFetch ?? fetch;
}

/** Validates a node's URL and returns it without a query or trailing slash. */
function parseBaseUrl(text: string, { usesGlobalFetch }: { usesGlobalFetch: boolean }): string {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined || !/^https?:$/.test(url.protocol)) {
    throw invalidArgument(`Invalid URL ${JSON.stringify(text)}: expected http(s)://host:port`);
  }

  if (url.port === BLOCKED_PORT && usesGlobalFetch) {
    throw invalidArgument(
      `Cannot use ${text}: fetch blocks port ${BLOCKED_PORT} as unsafe. ` +
        "Use the node's web port, 6080 by default",
    );
  }

  return url.origin + url.pathname.replace(/\/$/, "");
}
