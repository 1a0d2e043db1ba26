// Any node can coordinate any request, so a request that one node fails is tried on the next. All
// attempts of a request share one deadline. This file carries out what failover/decide.ts decides,
// and failover/node_selector.ts moves the whole client.
import type { DndError } from "@dnd/api";
import { Backoff, performance, sleep, withTimeout } from "@dnd/async";
import { RequestAttempt } from "./failover/attempt.ts";
import { type Decision, decideRetry, FIRST_ATTEMPT, type RetryState } from "./failover/decide.ts";
import { HealthProber } from "./failover/health_prober.ts";
import { NodeSelector } from "./failover/node_selector.ts";
import { PartitionMap } from "./failover/partition_map.ts";
import { type HttpClient, type HttpResponse, isFromNode } from "./http_client.ts";
import type { ApiRequest, ApiResponse } from "./request.ts";
import { requestError, responseError } from "./request_errors.ts";

/** An attempt that cannot connect ends this early, so that it is known to have had no effect. */
const MAX_CONNECT_SHARE = 0.9;

/** How long the first node of a rotation may take to connect. It allows for one lost packet. */
const FIRST_CONNECT_MS = 2_000;

export interface TransportOptions {
  /** At least one base URL, without a trailing slash. The first is preferred. */
  urls: readonly string[];
  token?: string;
  /** The timeout of a request that does not set its own. */
  timeoutMs: number;
  http: HttpClient;
  /** The level of a call that does not set its own. It also enables routing. Default: none. */
  consistency?: "quorum" | undefined;
}

/** Sends requests to the nodes of a cluster. */
export class Transport {
  readonly #options: TransportOptions;
  readonly #closing = new AbortController();
  readonly nodes: NodeSelector;

  constructor(options: TransportOptions) {
    this.#options = options;
    const get = (url: string, signal: AbortSignal) =>
      options.http.request(url, {
        method: "GET",
        headers: this.#headers(),
        body: undefined,
        signal,
      });
    const { urls, closing } = this;
    const isRouting = options.consistency !== undefined && urls.length > 1;
    this.nodes = new NodeSelector(urls, {
      closing,
      prober: new HealthProber(get, closing),
      partitions: isRouting ? new PartitionMap(urls, get, closing) : undefined,
    });
  }

  get urls(): readonly string[] {
    return this.#options.urls;
  }

  get defaultTimeoutMs(): number {
    return this.#options.timeoutMs;
  }

  get defaultLevel(): "quorum" | undefined {
    return this.#options.consistency;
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
    const decoder = new TextDecoder();
    for await (const chunk of this.streamBytes(request, idleTimeoutMs)) {
      yield decoder.decode(chunk, { stream: true });
    }
  }

  /** Like {@linkcode stream}, without decoding. */
  async *streamBytes(request: ApiRequest, idleTimeoutMs: number): AsyncGenerator<Uint8Array, void> {
    const { attempt, chunks } = await this.retry(request, async (attempt) => {
      return { attempt, chunks: (await this.open(request, attempt)).chunks() };
    });
    const { deadline } = attempt;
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
        yield chunk.value;
      }
    } catch (error) {
      if (deadline.hasExpired) {
        attempt.end("failed");
      }
      request.signal?.throwIfAborted();
      throw attempt.toError(error);
    } finally {
      deadline.abort();
    }
  }

  /** Waits for `delayMs`. Resolves early if the transport closes or the signal aborts. */
  sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
    return sleep(delayMs, signal, this.#closing.signal);
  }

  /** Calls `run` for each attempt of a request, until one succeeds or a retry is not possible. */
  async retry<T>(request: ApiRequest, run: (attempt: RequestAttempt) => Promise<T>): Promise<T> {
    const { timeoutMs = this.defaultTimeoutMs, overloadTimeoutMs, signal } = request;
    const backoff = new Backoff(Math.max(timeoutMs, overloadTimeoutMs ?? 0));
    let endsAt = performance.now() + timeoutMs;
    let state = FIRST_ATTEMPT;

    while (true) {
      signal?.throwIfAborted();
      if (this.isClosed) {
        const reason = "the client is closed";
        throw requestError(request, { code: "closed", reason, outcome: "not-applied" });
      }

      const attempt = new RequestAttempt(request, this.nodes, {
        endsAt,
        failedUrls: state.failedUrls,
      });
      let decision;
      try {
        const result = await attempt.deadline.wait(run(attempt));
        attempt.end("served");
        return result;
      } catch (cause) {
        decision = await this.#decide(request, state, attempt, attempt.fail(cause));
      }

      if (decision.action === "fail") {
        throw decision.error;
      }
      if (decision.action === "back-off") {
        const delayMs = backoff.nextDelayMs(decision.retryAfterMs) ?? Infinity;
        if (decision.error.status === 429 && overloadTimeoutMs !== undefined) {
          endsAt = performance.now() + delayMs + timeoutMs;
        }
        if (performance.now() + delayMs >= endsAt) {
          throw decision.error;
        }
        await this.sleep(delayMs, signal);
      }
      state = decision.state;
    }
  }

  async #decide(
    { isWrite, signal, partition }: ApiRequest,
    state: RetryState,
    { url = this.nodes.currentUrl, deadline: { hasExpired }, endsAt }: RequestAttempt,
    error: DndError,
  ): Promise<Exclude<Decision, { action: "probe" }>> {
    const outcome = { url, error, isWrite, hasExpired, urlCount: this.urls.length };
    let decision = decideRetry(state, outcome);
    while (decision.action === "probe") {
      const urls = this.nodes.urlsExcept(decision.exceptUrls, partition);
      const search = this.nodes.prober.findSilent(urls, (endsAt - performance.now()) / 2);
      const silentUrls = await withTimeout(search, { signal });
      decision = decideRetry(state, { ...outcome, silentUrls });
    }
    return decision;
  }

  /**
   * Sends a request once, and throws if the response has an error status or is not from a node.
   *
   * @param attempt for a batch, that of its first call
   * @param signal aborts the request. Default: that of the attempt.
   */
  async open(
    request: ApiRequest,
    attempt: RequestAttempt,
    signal: AbortSignal = attempt.deadline.signal,
  ): Promise<HttpResponse> {
    const { method, path, body, acceptedStatus } = request;
    const url = attempt.url ?? this.nodes.nextUrl(attempt.failedUrls, request.partition);

    // An attempt that has ended while it waited for its turn must not start checking its node.
    signal.throwIfAborted();
    attempt.markSent(url);
    const response = await this.#options.http.request(url + path, {
      method,
      headers: this.#headers(request.headers),
      body,
      signal,
      connectTimeoutMs: this.#connectTimeoutMs(attempt),
    });
    signal.throwIfAborted();
    attempt.hasResponse = true;

    const isSuccess = response.status >= 200 && response.status < 300;
    if ((!isSuccess && response.status !== acceptedStatus) || !isFromNode(response)) {
      throw await responseError(request, { url, response });
    }
    return response;
  }

  /** Unlike a write that was sent, one that has no connection yet can still go to another node. */
  #connectTimeoutMs({ endsAt, failedUrls }: RequestAttempt): number {
    const remainingMs = endsAt - performance.now();
    if (this.urls.length === 1) {
      return remainingMs * MAX_CONNECT_SHARE;
    }
    // Later nodes get more time, in case every connection is slow, for example because of DNS.
    return Math.min(remainingMs / 2, failedUrls.length === 0 ? FIRST_CONNECT_MS : Infinity);
  }

  #headers(headers: Record<string, string> = {}): Record<string, string> {
    const { token } = this.#options;
    return token === undefined ? headers : { ...headers, authorization: `Bearer ${token}` };
  }
}
