import { withTimeout } from "@dnd/async";

/** A body up to this size crosses any usable link in a moment. */
const SMALL_BODY_BYTES = 16 * 1024;

/** What a link of 256 kbit/s carries, with a margin for its overhead. */
const PRESUMED_BYTES_PER_MS = 24;
const PRESUMED_PROGRESS_INTERVAL_MS = 100;

/** A request to one node. */
export interface HttpRequest {
  method: string;
  headers: Record<string, string>;
  body: Uint8Array<ArrayBuffer> | string | undefined;
  /** Aborts the request, and the reading of its response. */
  signal: AbortSignal;
  /** Fails the request as unsent if it has no connection by then. `fetch` cannot tell. */
  connectTimeoutMs?: number | undefined;
  /** Called when a part of the request, or of the response's `bytes()`, has moved. */
  onProgress?: ((direction: "sent" | "received") => void) | undefined;
}

/** A response whose body can be read once, either whole or in chunks. */
export interface HttpResponse {
  status: number;
  headers: Pick<Headers, "get">;
  bytes(): Promise<Uint8Array<ArrayBuffer>>;
  chunks(): AsyncIterator<Uint8Array, void> & AsyncIterable<Uint8Array>;
}

/** The HTTP implementation of a runtime. It neither follows redirects nor uses a cache. */
export interface HttpClient {
  request(url: string, request: HttpRequest): Promise<HttpResponse>;
  /** Fails the requests to a base URL that have no connection yet, as if they had timed out. */
  cancelConnecting(baseUrl: string): void;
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

/** Sends requests with `fetch`. */
export function createFetchClient(fetch: Fetch = globalFetch()): HttpClient {
  const uploads = new PresumedUploads();

  return {
    async request(url, { method, headers, body = null, signal, onProgress }) {
      // Following a redirect could leak the token to another server.
      const init = { method, headers, body, signal, cache: "no-store", redirect: "error" } as const;
      const pending = fetch(url, init);
      const isLarge = body !== null && body.length > SMALL_BODY_BYTES;
      const response = await (isLarge
        ? uploads.track(pending, { body, signal, onProgress })
        : pending);

      return {
        status: response.status,
        headers: response.headers,
        bytes: () => readBytes(response, signal, onProgress),
        chunks: () => readChunks(response, signal),
      };
    },
    // The connections belong to `fetch`.
    cancelConnecting() {},
    close() {},
  };
}

/**
 * `fetch` does not tell how far an upload has come. Uploads are therefore presumed to be moving for
 * as long as they would need if they shared a narrow link.
 */
class PresumedUploads {
  #count = 0;

  async track<T>(
    response: Promise<T>,
    { body = "", signal, onProgress }: Pick<HttpRequest, "body" | "signal" | "onProgress">,
  ): Promise<T> {
    let remainingBytes: number | undefined;
    const timer = setInterval(() => {
      remainingBytes ??= new Blob([body]).size;
      remainingBytes -= (PRESUMED_BYTES_PER_MS * PRESUMED_PROGRESS_INTERVAL_MS) / this.#count;
      if (remainingBytes > 0) {
        onProgress?.("sent");
      }
    }, PRESUMED_PROGRESS_INTERVAL_MS);

    this.#count++;
    try {
      return await withTimeout(response, { signal });
    } finally {
      this.#count--;
      clearInterval(timer);
    }
  }
}

async function readBytes(
  response: FetchResponse,
  signal: AbortSignal,
  onProgress: HttpRequest["onProgress"],
): Promise<Uint8Array<ArrayBuffer>> {
  const declaredBytes = Number(response.headers.get("content-length") ?? Infinity);
  // The body of a custom `fetch` need not be a web stream.
  if (declaredBytes <= SMALL_BODY_BYTES || response.body?.getReader === undefined) {
    return new Uint8Array(await response.arrayBuffer());
  }

  const chunks: Uint8Array[] = [];
  for await (const chunk of readChunks(response, signal)) {
    if (chunks.push(chunk) > 1) {
      onProgress?.("received");
    }
  }
  // An abort ends the chunks as if the body were complete.
  signal.throwIfAborted();

  const bytes = new Uint8Array(chunks.reduce((sum, { length }) => sum + length, 0));
  let offset = 0;
  for (const chunk of chunks) {
    bytes.set(chunk, offset);
    offset += chunk.length;
  }
  return bytes;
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
