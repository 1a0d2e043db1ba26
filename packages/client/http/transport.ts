// Failover and retries. Any node can coordinate any request, so the transport stays with one node
// until that node fails, then moves to the next URL. It tries the URLs in rounds, with exponential
// backoff and jitter between rounds, and all attempts of a request share one deadline. Failures end
// a request after a few rounds. Overload (429) is expected to pass, so only the deadline ends it.
import { DndError } from "@dnd/api";
import { Backoff, Deadline, sleep } from "@dnd/async";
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
  deadline: Deadline;
}

/** Runs as part of an attempt, so a failure to read the body can be retried. */
type ResponseHandler<T> = (open: OpenResponse) => Promise<T>;

/** Sends requests to the nodes of a cluster. */
export class Transport {
  readonly #options: TransportOptions;
  readonly #closing = new AbortController();
  #urlIndex = 0;

  constructor(options: TransportOptions) {
    this.#options = options;
  }

  get urls(): readonly string[] {
    return this.#options.urls;
  }

  get defaultTimeoutMs(): number {
    return this.#options.timeoutMs;
  }

  /** Aborts when the transport closes. */
  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  get isClosed(): boolean {
    return this.#closing.signal.aborted;
  }

  /** Aborts all pending requests. Later requests fail with the code `closed`. */
  close(): void {
    this.#closing.abort();
  }

  /** Sends a request and reads the whole response. */
  send(request: ApiRequest): Promise<ApiResponse> {
    return this.#sendWithRetries(request, async ({ response, deadline }) => {
      const body = new Uint8Array(await response.arrayBuffer());
      deadline.release();
      return { headers: response.headers, body };
    });
  }

  /**
   * Sends a request and yields the response text as it arrives. The request's timeout covers the
   * response headers, and `idleTimeoutMs` covers each wait for more of the body. An interrupted
   * body is not retried.
   */
  async *stream(request: ApiRequest, idleTimeoutMs: number): AsyncGenerator<string, void> {
    const { url, response, deadline } = await this.#sendWithRetries(request, async (open) => open);
    const reader = response.body?.getReader();
    const decoder = new TextDecoder();

    deadline.signal.addEventListener("abort", () => {
      // Cancelling rejects only if the stream has already failed, which `read()` reports.
      reader?.cancel().catch(() => undefined);
    });

    try {
      while (true) {
        deadline.restart(idleTimeoutMs);
        const chunk = await deadline.wait(Promise.resolve(reader?.read()));
        // The time that the consumer spends on a chunk must not count against the node.
        deadline.restart(undefined);

        if (chunk?.value === undefined) {
          return;
        }
        yield decoder.decode(chunk.value, { stream: true });
      }
    } catch (error) {
      if (deadline.hasExpired) {
        this.#failOver(url);
      }
      throw this.#translateError(error, { request, url, deadline });
    } finally {
      deadline.abort();
    }
  }

  /** Waits for `delayMs`. Resolves early if the transport closes or the signal aborts. */
  sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
    return sleep(delayMs, signal, this.#closing.signal);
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
    let endsAt = performance.now() + totalMs;
    let failedRounds = 0;
    /** The last 429 of the current round. */
    let rejection: DndError | undefined;
    // A read keeps half of its time for another node, in case this one hangs. A write that timed
    // out cannot be retried, so it gets all the time.
    const reservesTimeForFailover = request.isWrite !== true && urlCount > 1;

    for (let attempt = 1; ; attempt++) {
      const url = this.#currentUrl;
      const remainingMs = endsAt - performance.now();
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
          if (failedRounds >= MAX_ROUNDS || performance.now() + delayMs >= endsAt) {
            throw error;
          }
        } else if (overloadTimeoutMs !== undefined) {
          endsAt = performance.now() + delayMs + totalMs;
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
    if (this.isClosed) {
      const reason = "the client is closed";
      throw requestError(request, { code: "closed", reason, outcome: "not-applied" });
    }

    const deadline = new Deadline({ timeoutMs, signal: request.signal });
    deadline.abortWith(this.#closing.signal);

    try {
      const response = await deadline.wait(this.#fetch(request, { url, signal: deadline.signal }));
      deadline.signal.throwIfAborted();
      return await deadline.wait(handle({ url, response, deadline }));
    } catch (error) {
      deadline.release();
      throw this.#translateError(error, { request, url, deadline });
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
    { request, url, deadline }: { request: ApiRequest; url: string; deadline: Deadline },
  ): unknown {
    if (cause instanceof DndError && !deadline.hasExpired) {
      return cause;
    }
    if (request.signal?.aborted === true) {
      return request.signal.reason;
    }
    if (this.isClosed) {
      const reason = "the client was closed during the request";
      return requestError(request, { code: "closed", reason, outcome: "unknown" });
    }
    if (deadline.hasExpired) {
      const reason = `the request to ${url} timed out`;
      return requestError(request, { code: "timeout", reason, outcome: "unknown" });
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
