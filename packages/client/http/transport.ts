// Retries. Any node can coordinate any request, so a request that one node fails is tried on the
// next. Whether the whole client moves there is up to node_selector.ts.
//
// The transport tries the URLs in rotations, with exponential backoff and jitter between rotations,
// and all attempts of a request share one deadline. Failures end a request after a few rotations.
// Overload (429) is expected to pass, so only the deadline ends it.
//
// A read that has no response after half of its time checks its node, and moves to another if that
// one is silent. A write that timed out cannot be retried, so its attempt gets all the time.
import { DndError, TIMEOUT_ADVICE } from "@dnd/api";
import {
  Backoff,
  clearTimeout,
  Deadline,
  MAX_TIMEOUT_MS,
  performance,
  resultWithin,
  setTimeout,
  sleep,
  withTimeout,
} from "@dnd/async";
import { mayNeedAllReplicas } from "./consistency.ts";
import type { HttpClient, HttpResponse } from "./http_client.ts";
import { type Condition, NodeSelector, SILENCE_MS } from "./node_selector.ts";
import type { ApiRequest, ApiResponse } from "./request.ts";
import {
  blameOf,
  moreInformative,
  requestError,
  responseError,
  unreachableError,
} from "./request_errors.ts";

/** How many times a request is tried on each URL, unless a node is overloaded. */
const MAX_ROTATIONS = 3;

/** Without `quorum`, a node that is cut off from its peers would count as ready. */
const READINESS_PATH = "/health/ready?quorum=true";

/** An attempt that cannot connect ends this early, so that it is known to have had no effect. */
const MAX_CONNECT_SHARE = 0.9;

/** How long the first node of a rotation may take to connect. It allows for one lost packet. */
const FIRST_CONNECT_MS = 2_000;

/** The timeout of a larger write may be due to its transfer, and says little about the node. */
const SMALL_BODY_BYTES = 16 * 1024;

/** The reason with which a read is taken away from a node that has fallen silent. */
const NODE_SILENT = new Error("it has stopped responding");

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
  /** When the attempt times out, by the monotonic clock. */
  endsAt: number;
  /** The time that the attempt had when it began. */
  timeoutMs: number;
  /** The nodes that have failed the request in this rotation, and are therefore avoided. */
  failedUrls: readonly string[];
  /** The node that the request has been sent to. Until then, it cannot have had any effect. */
  url?: string | undefined;
  /** When it was sent, by the monotonic clock. */
  sentAt?: number;
  /** Whether the response has begun. Another node would have to start its transfer over. */
  hasResponse?: boolean;
}

/** Sends requests to the nodes of a cluster. */
export class Transport {
  readonly #options: TransportOptions;
  readonly #closing = new AbortController();
  /** The attempts of reads that could move to another node. */
  readonly #movableReads = new Set<RequestAttempt>();
  readonly nodes: NodeSelector;

  constructor(options: TransportOptions) {
    this.#options = options;
    this.nodes = new NodeSelector({
      urls: options.urls,
      check: (url, timeoutMs) => this.#check(url, timeoutMs),
      hasWaitingReads: () => this.#movableReads.size > 0,
      onSilent: (url) => this.#moveReadsFrom(url),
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

  async #check(url: string, timeoutMs: number): Promise<Condition> {
    const deadline = new Deadline({ timeoutMs, signal: this.closing });
    const request = { method: "GET", headers: this.#headers(), body: undefined };
    try {
      const response = await deadline.wait(
        this.#options.http.request(url + READINESS_PATH, { ...request, signal: deadline.signal }),
      );
      await deadline.wait(response.bytes());

      // A refusal that is not JSON is from a proxy that has not reached the node.
      const isJson = response.headers.get("content-type")?.includes("json") === true;
      if (response.status !== 200 && !isJson) {
        return "silent";
      }
      return response.status === 200 ? "ready" : "unready";
    } catch {
      // The calls to the node report the reason.
      return "silent";
    } finally {
      deadline.release();
    }
  }

  #moveReadsFrom(url: string): void {
    for (const attempt of this.#movableReads) {
      if (attempt.url === url) {
        attempt.deadline.abort(NODE_SILENT);
      }
    }
  }

  /** Calls `run` for each attempt of a request, until one succeeds or a retry is not possible. */
  async retry<T>(request: ApiRequest, run: (attempt: RequestAttempt) => Promise<T>): Promise<T> {
    const urlCount = this.urls.length;
    const { timeoutMs: totalMs = this.defaultTimeoutMs, overloadTimeoutMs } = request;
    const backoff = new Backoff(Math.max(totalMs, overloadTimeoutMs ?? 0));
    let endsAt = performance.now() + totalMs;
    let failedRotations = 0;
    let failedUrls: string[] = [];
    /** The error to report, if no attempt succeeds and none may have had an effect. */
    let bestError: DndError | undefined;
    /** The last 429 of the current rotation. */
    let rejection: DndError | undefined;
    /** The nodes that have not answered a check, and that later rotations skip. */
    const silentUrls: string[] = [];
    /** The first node that may have failed because of the key, unless another node serves it. */
    let suspectUrl: string | undefined;
    const isMovable = !request.isWrite && urlCount > 1;
    this.nodes.recordUse();

    while (true) {
      request.signal?.throwIfAborted();
      if (this.isClosed) {
        const reason = "the client is closed";
        throw requestError(request, { code: "closed", reason, outcome: "not-applied" });
      }

      const startedAt = performance.now();
      const timeoutMs = endsAt - startedAt;
      const deadline = new Deadline({ timeoutMs, signal: request.signal });
      deadline.abortWith(this.#closing.signal);
      const attempt: RequestAttempt = { deadline, endsAt, timeoutMs, failedUrls };
      let halfTimer: ReturnType<typeof setTimeout> | undefined;
      if (isMovable) {
        this.#movableReads.add(attempt);
      }
      if (isMovable && failedUrls.length < urlCount - 1) {
        const delayMs = Math.min(timeoutMs / 2, MAX_TIMEOUT_MS);
        halfTimer = setTimeout(() => void this.#expireIfSilent(attempt), delayMs);
      }

      let error: unknown;
      try {
        const result = await deadline.wait(run(attempt));
        this.#movableReads.delete(attempt);
        this.nodes.recordSuccess(String(attempt.url), suspectUrl);
        return result;
      } catch (cause) {
        this.#movableReads.delete(attempt);
        error = this.#translateError(cause, request, attempt);
      } finally {
        deadline.release();
        clearTimeout(halfTimer);
      }

      const url = attempt.url ?? this.nodes.nextUrl(failedUrls);
      // Calls that another replica can hold up do not add up to a failure of their coordinator.
      const action = mayNeedAllReplicas(request.path) ? undefined : request.action;
      // The caller's signal may have any reason, even the error of another call.
      if (!(error instanceof DndError) || request.signal?.aborted === true) {
        if (attempt.url !== undefined && performance.now() - startedAt >= SILENCE_MS) {
          this.nodes.recordSuspicion(url, action);
        }
        throw error;
      }

      if (error.status > 0) {
        this.nodes.recordResponse(url);
      }
      const lacksQuorum = error.code === "quorum-unavailable";
      switch (blameOf(error)) {
        case "request":
          if (error.status > 0) {
            this.nodes.recordSuccess(url, suspectUrl);
          }
          throw error;
        case "node":
          this.nodes.recordFailure(attempt.url);
          break;
        case "key-or-node":
          suspectUrl ??= attempt.url;
          this.nodes.recordSuspicion(attempt.url, lacksQuorum ? undefined : action);
          // A check takes too long for the renewal of a short lease, and may pass although the
          // node answers no call.
          if (deadline.hasExpired && owesResponse(request, attempt)) {
            this.nodes.recordFailure(attempt.url);
          }
          break;
      }
      if (request.isWrite && error.outcome !== "not-applied") {
        throw error;
      }

      bestError = moreInformative(bestError, error);
      if (deadline.hasExpired && attempt.endsAt === endsAt) {
        throw bestError;
      }

      rejection = error.status === 429 ? error : rejection;
      failedUrls = [...failedUrls, url];
      if (lacksQuorum && failedUrls.length < urlCount) {
        // Some nodes are known to be out of reach, and they may be hung rather than down.
        const search = this.nodes.findSilentNodes(failedUrls, (endsAt - performance.now()) / 2);
        const found = await withTimeout(search, { signal: request.signal });
        silentUrls.push(...found);
        failedUrls.push(...found);
      }
      if (failedUrls.length < urlCount) {
        continue;
      }

      const delayMs = backoff.nextDelayMs((rejection ?? error).retryAfterMs);
      if (delayMs === undefined) {
        throw rejection ?? bestError;
      }
      if (rejection === undefined) {
        failedRotations++;
        if (failedRotations >= MAX_ROTATIONS || performance.now() + delayMs >= endsAt) {
          throw bestError;
        }
      } else if (overloadTimeoutMs !== undefined) {
        endsAt = performance.now() + delayMs + totalMs;
      }

      rejection = undefined;
      suspectUrl = undefined;
      failedUrls = [...silentUrls];
      await this.sleep(delayMs, request.signal);
    }
  }

  /**
   * Sends a request once, and throws if the response has an error status.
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
    const url = (attempt.url ??= this.nodes.nextUrl(attempt.failedUrls));

    attempt.sentAt = performance.now();
    this.nodes.recordRequest(url);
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
    if (!isSuccess && response.status !== acceptedStatus) {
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

  async #expireIfSilent(attempt: RequestAttempt): Promise<void> {
    const isWaiting = () => attempt.hasResponse !== true && this.#movableReads.has(attempt);
    if (attempt.url === undefined || !isWaiting()) {
      return;
    }

    const waitMs = Math.min((attempt.endsAt - performance.now()) / 2, MAX_TIMEOUT_MS);
    const condition = await resultWithin(this.nodes.check(attempt.url), waitMs);
    if ((condition ?? "silent") === "silent" && isWaiting()) {
      attempt.endsAt = performance.now();
      attempt.deadline.restart(0);
    }
  }

  #headers(headers: Record<string, string> = {}): Record<string, string> {
    const { token } = this.#options;
    return token === undefined ? headers : { ...headers, authorization: `Bearer ${token}` };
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
      const reason = `it timed out before it was sent, behind earlier calls. ${TIMEOUT_ADVICE}`;
      return requestError(request, { code: "timeout", reason, outcome: "not-applied" });
    }
    if (deadline.hasExpired) {
      const reason = `the request to ${url} timed out. ${TIMEOUT_ADVICE}`;
      return requestError(request, { code: "timeout", reason, outcome: "unknown" });
    }

    return unreachableError(request, { url, cause });
  }
}

/** Whether a working node responds before the client's timeout, if only to report its own. */
function owesResponse({ isWrite, body = "", path }: ApiRequest, attempt: RequestAttempt): boolean {
  const waitedMs = performance.now() - (attempt.sentAt ?? Infinity);
  const isQuick = isWrite ? body.length <= SMALL_BODY_BYTES : waitedMs >= SILENCE_MS;
  return isQuick && attempt.hasResponse !== true && !mayNeedAllReplicas(path);
}
