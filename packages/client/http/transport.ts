// Failover and retries. Any node can coordinate any request, so the transport stays with one node
// until that node fails, then moves to the next URL. It tries the URLs in rounds, with exponential
// backoff and jitter between rounds, and all attempts of a request share one deadline. Failures end
// a request after a few rounds. Overload (429) is expected to pass, so only the deadline ends it.
import { DndError } from "@dnd/api";
import { Backoff } from "@dnd/async";
import { AbortScope } from "./abort_scope.ts";
import type { ApiRequest, ApiResponse, Fetch, FetchResponse } from "./request.ts";
import { requestError, responseError, unreachableError } from "./request_errors.ts";

/** How many times a request is tried on each URL, unless a node is overloaded. */
const MAX_ROUNDS = 3;

export interface TransportOptions {
  /** At least one base URL, without a trailing slash. */
  urls: readonly string[];
  token?: string;
  /** The timeout of a request that does not set its own. */
  timeoutMs: number;
  fetch: Fetch;
}

/** A successful response whose body has not been read yet. */
interface OpenResponse {
  url: string;
  response: FetchResponse;
  scope: AbortScope;
}

/** Runs as part of an attempt, so a failure to read the body can be retried. */
type ResponseHandler<T> = (open: OpenResponse) => Promise<T>;

/** Sends requests to the nodes of a cluster. */
export class Transport {
  readonly #options: TransportOptions;
  readonly #activeScopes: Set<AbortScope> = new Set();
  #urlIndex = 0;
  #isClosed = false;

  constructor(options: TransportOptions) {
    this.#options = options;
  }

  get urls(): readonly string[] {
    return this.#options.urls;
  }

  get defaultTimeoutMs(): number {
    return this.#options.timeoutMs;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Aborts all pending requests. Later requests fail with the code `closed`. */
  close(): void {
    this.#isClosed = true;
    for (const scope of this.#activeScopes) {
      scope.abort();
    }
  }

  /** Sends a request and reads the whole response. */
  send(request: ApiRequest): Promise<ApiResponse> {
    return this.#sendWithRetries(request, async ({ response, scope }) => {
      const body = new Uint8Array(await response.arrayBuffer());
      scope.release();
      return { headers: response.headers, body };
    });
  }

  /**
   * Sends a request and yields the response text as it arrives. The request's timeout covers the
   * response headers, and `idleTimeoutMs` covers each wait for more of the body. An interrupted
   * body is not retried.
   */
  async *stream(request: ApiRequest, idleTimeoutMs: number): AsyncGenerator<string, void> {
    const { url, response, scope } = await this.#sendWithRetries(request, async (open) => open);
    const reader = response.body?.getReader();
    const decoder = new TextDecoder();

    scope.signal.addEventListener("abort", () => {
      // Cancelling rejects only if the stream has already failed, which `read()` reports.
      reader?.cancel().catch(() => undefined);
    });

    try {
      while (true) {
        scope.startTimeout(idleTimeoutMs);
        const chunk = await reader?.read();
        scope.signal.throwIfAborted();
        // The time that the consumer spends on a chunk must not count against the node.
        scope.cancelTimeout();

        if (chunk?.value === undefined) {
          return;
        }
        yield decoder.decode(chunk.value, { stream: true });
      }
    } catch (error) {
      if (scope.isTimedOut) {
        this.#failOver(url);
      }
      throw this.#translateError(error, { request, url, scope });
    } finally {
      scope.abort();
    }
  }

  /** Waits for `delayMs`. Resolves early if the transport closes or the signal aborts. */
  async sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
    if (this.#isClosed || signal?.aborted === true) {
      return;
    }

    const scope = new AbortScope(this.#activeScopes, signal);
    scope.startTimeout(delayMs);
    await new Promise((resolve) => scope.signal.addEventListener("abort", resolve));
  }

  get #currentUrl(): string {
    return String(this.urls[this.#urlIndex]);
  }

  /** Moves to the next URL, unless a concurrent request has already moved past the failed one. */
  #failOver(failedUrl: string): void {
    if (failedUrl === this.#currentUrl) {
      this.#urlIndex = (this.#urlIndex + 1) % this.urls.length;
    }
  }

  async #sendWithRetries<T>(request: ApiRequest, handle: ResponseHandler<T>): Promise<T> {
    const urlCount = this.urls.length;
    const { timeoutMs: totalMs = this.defaultTimeoutMs, overloadTimeoutMs } = request;
    const backoff = new Backoff(Math.max(totalMs, overloadTimeoutMs ?? 0));
    let deadline = performance.now() + totalMs;
    let failedRounds = 0;
    /** The last 429 of the current round. */
    let rejection: DndError | undefined;
    // A read keeps half of its time for another node, in case this one hangs. A write that timed
    // out cannot be retried, so it gets all the time.
    const reservesTimeForFailover = request.isWrite !== true && urlCount > 1;

    for (let attempt = 1; ; attempt++) {
      const url = this.#currentUrl;
      const remainingMs = deadline - performance.now();
      const timeoutMs = reservesTimeForFailover ? remainingMs / 2 : remainingMs;

      try {
        return await this.#sendOnce(request, { url, timeoutMs, handle });
      } catch (error) {
        if (!isNodeFailure(error)) {
          throw error;
        }
        this.#failOver(url);

        const isSafeToRetry = request.isWrite !== true || error.outcome === "not-applied";
        if (!isSafeToRetry) {
          throw error;
        }
        if (error.status === 429) {
          rejection = error;
        }
        const isEndOfRound = attempt % urlCount === 0;
        if (!isEndOfRound) {
          continue;
        }

        const reason = rejection ?? error;
        const delayMs = backoff.nextDelayMs(reason.retryAfterMs);
        if (delayMs === undefined) {
          throw reason;
        }
        if (rejection === undefined) {
          failedRounds++;
          if (failedRounds >= MAX_ROUNDS || performance.now() + delayMs >= deadline) {
            throw error;
          }
        } else if (overloadTimeoutMs !== undefined) {
          deadline = performance.now() + delayMs + totalMs;
        }

        rejection = undefined;
        await this.sleep(delayMs, request.signal);
      }
    }
  }

  async #sendOnce<T>(
    request: ApiRequest,
    { url, timeoutMs, handle }: { url: string; timeoutMs: number; handle: ResponseHandler<T> },
  ): Promise<T> {
    request.signal?.throwIfAborted();
    if (this.#isClosed) {
      const reason = "the client is closed";
      throw requestError(request, { code: "closed", reason, outcome: "not-applied" });
    }

    const scope = new AbortScope(this.#activeScopes, request.signal);
    scope.startTimeout(timeoutMs);

    try {
      const response = await scope.race(this.#fetch(request, { url, signal: scope.signal }));
      scope.signal.throwIfAborted();
      return await scope.race(handle({ url, response, scope }));
    } catch (error) {
      scope.release();
      throw this.#translateError(error, { request, url, scope });
    }
  }

  /** Calls `fetch`, and throws if the response has an error status. */
  async #fetch(
    request: ApiRequest,
    { url, signal }: { url: string; signal: AbortSignal },
  ): Promise<FetchResponse> {
    const { token, fetch } = this.#options;
    const headers = { ...request.headers };
    if (token !== undefined) {
      headers["authorization"] = `Bearer ${token}`;
    }

    const response = await fetch(url + request.path, {
      method: request.method,
      headers,
      body: request.body ?? null,
      signal,
      cache: "no-store",
      // Following a redirect could leak the token to another server.
      redirect: "error",
    });
    if (!response.ok && response.status !== request.acceptedStatus) {
      throw await responseError(request, { url, response });
    }

    return response;
  }

  /** Converts the error of an attempt into a `DndError`, or into the caller's abort reason. */
  #translateError(
    cause: unknown,
    { request, url, scope }: { request: ApiRequest; url: string; scope: AbortScope },
  ): unknown {
    if (cause instanceof DndError) {
      return cause;
    }
    if (request.signal?.aborted === true) {
      return request.signal.reason;
    }
    if (this.#isClosed) {
      const reason = "the client was closed during the request";
      return requestError(request, { code: "closed", reason, outcome: "unknown" });
    }
    if (scope.isTimedOut) {
      const reason = `the request to ${url} timed out`;
      return requestError(request, { code: "timeout", reason, outcome: "unknown", cause });
    }

    return unreachableError(request, { url, cause });
  }
}

/** Checks whether the node is at fault, so that another node might serve the same request. */
function isNodeFailure(error: unknown): error is DndError {
  if (!(error instanceof DndError) || error.code === "closed") {
    return false;
  }

  const hasNoResponse = error.status === 0;
  return hasNoResponse || error.status === 429 || error.status >= 500;
}
