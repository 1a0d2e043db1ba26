import { CLIENT_HEADER } from "@dnd/api";

/** A request to one node. */
export interface HttpRequest {
  method: string;
  headers: Record<string, string>;
  body: Uint8Array<ArrayBuffer> | string | undefined;
  /** Aborts the request, and the reading of its response. */
  signal: AbortSignal;
  /** Fails the request as unsent if it has no connection by then. `fetch` cannot tell. */
  connectTimeoutMs?: number | undefined;
  /** A proxy keeps the requests of one channel on one node. Default: 0. */
  channel?: number;
  /** Avoids the open connections. `fetch` avoids only those in use. Default: false. */
  needsNewConnection?: boolean;
}

/** Sends one GET to a full URL. */
export type Get = (
  url: string,
  signal: AbortSignal,
  via?: Pick<HttpRequest, "channel" | "needsNewConnection">,
) => Promise<HttpResponse>;

/** A response whose body can be read once, either whole or in chunks. */
export interface HttpResponse {
  status: number;
  headers: Pick<Headers, "get">;
  bytes(): Promise<Uint8Array<ArrayBuffer>>;
  chunks(): AsyncIterator<Uint8Array, void> & AsyncIterable<Uint8Array>;
}

/**
 * Whether a node has produced a response, rather than a proxy or another service. The status and
 * the body cannot show that: the default page of a web server looks just like a stored value.
 */
export function isFromNode({ headers }: HttpResponse): boolean {
  return headers.get("dnd-node") !== null;
}

/** The HTTP implementation of a runtime. It neither follows redirects nor uses a cache. */
export interface HttpClient {
  /**
   * Whether it may send a request twice, and report only the second result. Chromium and Bun do
   * that if a reused connection closes before the response.
   */
  readonly mayResend: boolean;
  request(url: string, request: HttpRequest): Promise<HttpResponse>;
  /** Closes the connections that it owns. */
  close(): void;
}

/** The subset of `fetch` that the client uses. */
export type Fetch = (url: string, init: RequestInit) => Promise<FetchResponse>;

/** The subset of `Response` that the client uses. */
export interface FetchResponse extends Pick<Response, "status" | "body"> {
  headers: Pick<Headers, "get">;
  arrayBuffer(): Promise<ArrayBuffer>;
}

/**
 * Returns a function that adds the header by which a proxy keeps a channel on one node, and spreads
 * the clients that share a host.
 *
 * @param startsByAddress leaves the first channel without it, so that the proxy goes by the address
 */
export function createChannelNamer({
  startsByAddress,
}: {
  startsByAddress: boolean;
}): (request: HttpRequest) => HttpRequest["headers"] {
  const clientId = Math.random().toString(36).slice(2);
  return ({ headers, channel = 0 }) =>
    startsByAddress && channel === 0
      ? headers
      : { ...headers, [CLIENT_HEADER]: `${clientId}-${channel}` };
}

/** Sends requests with `fetch`. */
export function createFetchClient(fetch: Fetch = globalFetch()): HttpClient {
  // The header costs a browser a preflight request, so it is sent only to get away from a node.
  const headersOf = createChannelNamer({ startsByAddress: true });
  return {
    mayResend: true,
    async request(url, request) {
      const { method, body = null, signal } = request;
      // Following a redirect could leak the token to another server. Cloudflare Workers refuse the
      // mode "error".
      const init = {
        method,
        headers: headersOf(request),
        body,
        signal,
        cache: "no-store",
        redirect: "manual",
      } as const;
      const response = await fetch(url, init);

      return {
        status: response.status,
        headers: response.headers,
        bytes: async () => new Uint8Array(await response.arrayBuffer()),
        chunks: () => readChunks(response, signal),
      };
    },
    // The connections belong to `fetch`.
    close() {},
  };
}

async function* readChunks(
  { body }: FetchResponse,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void> {
  const reader = body?.getReader();
  signal.addEventListener("abort", () => {
    // Cancelling rejects only if the stream has already failed, which `read()` reports.
    reader?.cancel().catch(() => undefined);
  });

  while (true) {
    const chunk = await reader?.read();
    if (chunk?.value === undefined) {
      return;
    }
    yield chunk.value;
  }
}

/**
 * Returns the runtime's own `fetch`. Next.js replaces the global one with a wrapper that treats
 * each request as data of the page being rendered, and that never sends it during a prerender.
 */
function globalFetch(): Fetch {
  const fetch: Fetch & { _nextOriginalFetch?: Fetch } = globalThis.fetch;
  return fetch._nextOriginalFetch ?? fetch;
}
