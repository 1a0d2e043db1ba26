// Retries. Any node can coordinate any request, so a request that one node fails is tried on the
// next, which node_selector.ts chooses. The transport tries the URLs in rotations, with
// exponential backoff and jitter between rotations, and all attempts of a request share one
// deadline. Failures end a request after a few rotations. Overload (429) is expected to pass, so
// only the deadline ends it. The deadline measures silence: it moves with every part of a transfer.
import { DndError } from "@dnd/api";
import { Backoff, Deadline, sleep } from "@dnd/async";
import type { HttpClient, HttpResponse } from "./http_client.ts";
import { NodeSelector } from "./node_selector.ts";
import type { ApiRequest, ApiResponse } from "./request.ts";
import { requestError, responseError, unreachableError } from "./request_errors.ts";

/** How many times a request is tried on each URL, unless a node is overloaded. */
const MAX_ROTATIONS = 3;

/** Without `quorum`, a node that is cut off from its peers would count as recovered. */
const READINESS_CHECK: ApiRequest = {
  action: "check readiness",
  method: "GET",
  path: "/health/ready?quorum=true",
  isWrite: false,
};

export interface TransportOptions {
  /** At least one base URL, without a trailing slash. The first is preferred. */
  urls: readonly string[];
  token?: string;
  /** The timeout of a request that does not set its own. */
  timeoutMs: number;
  http: HttpClient;
}

/** One try of a request. */
export interface RequestAttempt {
  deadline: Deadline;
  /** The time that the attempt had when it began. */
  timeoutMs: number;
  /** The node that the request has been sent to. Until then, it cannot have had any effect. */
  url?: string | undefined;
  /** Called when bytes of the request or its response have moved. */
  onProgress?: () => void;
}

/** Sends requests to the nodes of a cluster. */
export class Transport {
  readonly #options: TransportOptions;
  readonly #closing = new AbortController();
  readonly nodes: NodeSelector;

  constructor(options: TransportOptions) {
    this.#options = options;
    this.nodes = new NodeSelector({
      urls: options.urls,
      isReady: (url, timeoutMs) => this.#isReady(url, timeoutMs),
      closing: this.closing,
    });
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
    this.#options.http.close();
  }

  /** Sends a request and reads the whole response. */
  send(request: ApiRequest): Promise<ApiResponse> {
    return this.retry(request, async (attempt) => {
      const response = await this.open(request, attempt);
      return { headers: response.headers, body: await response.bytes() };
    });
  }

  /**
   * Sends a request and yields the response text as it arrives. The request's timeout covers the
   * response headers, and `idleTimeoutMs` covers each wait for more of the body. An interrupted
   * body is not retried.
   */
  async *stream(request: ApiRequest, idleTimeoutMs: number): AsyncGenerator<string, void> {
    const { attempt, chunks } = await this.retry(request, async (attempt) => {
      return { attempt, chunks: (await this.open(request, attempt)).chunks() };
    });
    const { deadline } = attempt;
    const decoder = new TextDecoder();
    deadline.abortWith(request.signal);
    deadline.abortWith(this.#closing.signal);

    try {
      while (true) {
        deadline.restart(idleTimeoutMs);
        const chunk = await deadline.wait(chunks.next());
        // The time that the consumer spends on a chunk must not count against the node.
        deadline.restart(undefined);

        if (chunk.done === true) {
          return;
        }
        yield decoder.decode(chunk.value, { stream: true });
      }
    } catch (error) {
      if (deadline.hasExpired) {
        this.nodes.recordFailure(attempt.url);
      }
      throw this.#translateError(error, request, attempt);
    } finally {
      deadline.abort();
    }
  }

  /** Waits for `delayMs`. Resolves early if the transport closes or the signal aborts. */
  sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
    return sleep(delayMs, signal, this.#closing.signal);
  }

  async #isReady(url: string, timeoutMs: number): Promise<boolean> {
    const deadline = new Deadline({ timeoutMs, signal: this.closing });
    try {
      const response = await deadline.wait(
        this.open(READINESS_CHECK, { deadline, timeoutMs }, url),
      );
      await deadline.wait(response.bytes());
      return true;
    } catch {
      // Whatever the reason, the client stays with the node that works.
      return false;
    } finally {
      deadline.release();
    }
  }

  /** Calls `run` for each attempt of a request, until one succeeds or a retry is not possible. */
  async retry<T>(request: ApiRequest, run: (attempt: RequestAttempt) => Promise<T>): Promise<T> {
    const urlCount = this.urls.length;
    const { timeoutMs: totalMs = this.defaultTimeoutMs, overloadTimeoutMs } = request;
    const backoff = new Backoff(Math.max(totalMs, overloadTimeoutMs ?? 0));
    let endsAt = performance.now() + totalMs;
    let failedRotations = 0;
    /** The last 429 of the current rotation. */
    let rejection: DndError | undefined;
    // A read keeps half of its time for another node, in case this one hangs. A write that timed
    // out cannot be retried, so it gets all the time.
    const reservesTimeForFailover = !request.isWrite && urlCount > 1;
    this.nodes.recordUse();

    for (let attemptCount = 1; ; attemptCount++) {
      request.signal?.throwIfAborted();
      if (this.isClosed) {
        const reason = "the client is closed";
        throw requestError(request, { code: "closed", reason, outcome: "not-applied" });
      }

      const startedAt = performance.now();
      const remainingMs = endsAt - startedAt;
      const timeoutMs = reservesTimeForFailover ? remainingMs / 2 : remainingMs;
      const deadline = new Deadline({ timeoutMs, signal: request.signal });
      deadline.abortWith(this.#closing.signal);
      const attempt: RequestAttempt = { deadline, timeoutMs };

      try {
        const result = await deadline.wait(run(attempt));
        deadline.release();
        this.nodes.recordSuccess(request, String(attempt.url));
        return result;
      } catch (cause) {
        deadline.release();
        const error = this.#translateError(cause, request, attempt);
        if (!isNodeFailure(error)) {
          throw error;
        }
        this.nodes.recordFailure(attempt.url);
        const transferMs = Math.max(0, deadline.progressAt - startedAt);
        endsAt += transferMs;
        backoff.extend(transferMs);

        const isSafeToRetry = !request.isWrite || error.outcome === "not-applied";
        const isOutOfTime = deadline.hasExpired && !reservesTimeForFailover;
        if (!isSafeToRetry || (isOutOfTime && attempt.url === undefined)) {
          throw error;
        }
        if (error.status === 429) {
          rejection = error;
        }
        const isEndOfRotation = attemptCount % urlCount === 0;
        if (!isEndOfRotation) {
          continue;
        }

        const reason = rejection ?? error;
        const delayMs = backoff.nextDelayMs(reason.retryAfterMs);
        if (delayMs === undefined) {
          throw reason;
        }
        if (rejection === undefined) {
          failedRotations++;
          if (failedRotations >= MAX_ROTATIONS || performance.now() + delayMs >= endsAt) {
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

  /** Sends a request once, and throws if the response has an error status. */
  async open(
    request: ApiRequest,
    attempt: RequestAttempt,
    url: string = this.nodes.urlFor(request),
  ): Promise<HttpResponse> {
    const { token, http } = this.#options;
    const { method, path, body, acceptedStatus } = request;
    const headers = { ...request.headers };
    if (token !== undefined) {
      headers["authorization"] = `Bearer ${token}`;
    }

    const { signal } = attempt.deadline;
    attempt.url = url;
    const onProgress = () => {
      attempt.deadline.recordProgress();
      attempt.onProgress?.();
    };
    const response = await http.request(url + path, { method, headers, body, signal, onProgress });
    signal.throwIfAborted();

    const isSuccess = response.status >= 200 && response.status < 300;
    if (!isSuccess && response.status !== acceptedStatus) {
      throw await responseError(request, { url, response });
    }
    return response;
  }

  /** Converts the error of an attempt into a `DndError`, or into the caller's abort reason. */
  #translateError(cause: unknown, request: ApiRequest, { url, deadline }: RequestAttempt): unknown {
    if (cause instanceof DndError && !deadline.hasExpired) {
      return cause;
    }
    if (request.signal?.aborted === true) {
      return request.signal.reason;
    }
    if (this.isClosed) {
      const reason = "the client was closed during the request";
      const outcome = url === undefined ? "not-applied" : "unknown";
      return requestError(request, { code: "closed", reason, outcome });
    }
    if (url === undefined) {
      const reason = "it timed out before it was sent, behind earlier calls";
      return requestError(request, { code: "timeout", reason, outcome: "not-applied" });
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
