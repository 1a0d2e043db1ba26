// Retries. Any node can coordinate any request, so a request that one node fails is tried on the
// next. Whether the whole client moves there is up to node_selector.ts.
//
// The transport tries the URLs in rotations, with exponential backoff and jitter between rotations,
// and all attempts of a request share one deadline. Failures end a request after a few rotations.
// Overload (429) is expected to pass, so only the deadline ends it. The deadline measures silence:
// it moves with every part of a transfer.
import { DndError } from "@dnd/api";
import { Backoff, Deadline, sleep, withTimeout } from "@dnd/async";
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
  /** By the monotonic clock. */
  startedAt: number;
  /** The time that the attempt had when it began. */
  timeoutMs: number;
  /** The nodes that have failed the request in this rotation, and are therefore avoided. */
  failedUrls: readonly string[];
  /** The node that the request has been sent to. Until then, it cannot have had any effect. */
  url?: string | undefined;
  /** Called when bytes of the request or its response have moved. */
  onProgress?: () => void;
}

/** How long an attempt has left, unless there is further progress. */
export function remainingMsOf(
  { deadline, startedAt, timeoutMs }: RequestAttempt,
  now: number = performance.now(),
): number {
  return Math.max(startedAt, deadline.progressAt) + timeoutMs - now;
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
      onSilent: (url) => this.#abandonRequestsTo(url),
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
      if (response.status === 200) {
        return "ready";
      }

      // Any other refusal is from a proxy that has not reached the node.
      const isFromNode = response.headers.get("content-type")?.includes("json") === true;
      return isFromNode ? "unready" : "silent";
    } catch {
      // The calls to the node report the reason.
      return "silent";
    } finally {
      deadline.release();
    }
  }

  /** Ends the attempts at a node that are safe to repeat: reads, and those that are connecting. */
  #abandonRequestsTo(url: string): void {
    this.#options.http.cancelConnecting(url);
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
    // A read keeps half of its time for another node, in case this one hangs. A write that timed
    // out cannot be retried, so it gets all the time.
    const isMovable = !request.isWrite && urlCount > 1;
    this.nodes.recordUse();

    while (true) {
      request.signal?.throwIfAborted();
      if (this.isClosed) {
        const reason = "the client is closed";
        throw requestError(request, { code: "closed", reason, outcome: "not-applied" });
      }

      const startedAt = performance.now();
      const timeoutMs = (endsAt - startedAt) / (isMovable ? 2 : 1);
      const deadline = new Deadline({ timeoutMs, signal: request.signal });
      deadline.abortWith(this.#closing.signal);
      const attempt: RequestAttempt = { deadline, startedAt, timeoutMs, failedUrls };
      if (isMovable) {
        this.#movableReads.add(attempt);
      }

      let error: unknown;
      try {
        const result = await deadline.wait(run(attempt));
        this.nodes.recordSuccess(String(attempt.url), suspectUrl);
        return result;
      } catch (cause) {
        error = this.#translateError(cause, request, attempt);
      } finally {
        deadline.release();
        this.#movableReads.delete(attempt);
      }

      const url = attempt.url ?? this.nodes.nextUrl(failedUrls);
      // The caller's signal may have any reason, even the error of another call.
      if (!(error instanceof DndError) || request.signal?.aborted === true) {
        if (attempt.url !== undefined && remainingMsOf(attempt) <= timeoutMs - SILENCE_MS) {
          this.nodes.recordSuspicion(url, request.action);
        }
        throw error;
      }

      const lacksQuorum = error.code === "quorum-unavailable";
      switch (blameOf(error, { hadAllTime: !isMovable })) {
        case "request":
          if (error.status > 0) {
            this.nodes.recordSuccess(url, suspectUrl);
          }
          throw error;
        case "node":
          this.#leave(attempt);
          break;
        case "key-or-node":
          suspectUrl ??= attempt.url;
          this.nodes.recordSuspicion(attempt.url, lacksQuorum ? undefined : request.action);
          break;
      }
      if (request.isWrite && error.outcome !== "not-applied") {
        throw error;
      }

      bestError = moreInformative(bestError, error);
      if (deadline.hasExpired && !isMovable) {
        throw bestError;
      }

      const transferMs = Math.max(0, deadline.progressAt - startedAt);
      endsAt += transferMs;
      backoff.extend(transferMs);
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

  #leave({ url, deadline }: RequestAttempt): void {
    const isHung = deadline.hasExpired && url === this.nodes.currentUrl && this.urls.length > 1;
    this.nodes.recordFailure(url);
    if (isHung) {
      this.#abandonRequestsTo(url);
    }
  }

  /** Sends a request once, and throws if the response has an error status. */
  async open(request: ApiRequest, attempt: RequestAttempt): Promise<HttpResponse> {
    const { method, path, body, acceptedStatus, isWrite } = request;
    const { nodes } = this;
    const { signal } = attempt.deadline;
    const url = (attempt.url ??= nodes.nextUrl(attempt.failedUrls));
    const onProgress = (direction: "sent" | "received") => {
      // The operating system accepts a part of an upload even if the node is hung.
      if (direction === "received") {
        nodes.recordResponse(url);
      }
      attempt.deadline.recordProgress();
      attempt.onProgress?.();
    };

    // Unlike a write that was sent, one that has no connection yet can still go to another node.
    const connectShare = isWrite && this.urls.length > 1 ? 1 / 2 : MAX_CONNECT_SHARE;
    nodes.recordRequest(url);
    const response = await this.#options.http.request(url + path, {
      method,
      headers: this.#headers(request.headers),
      body,
      signal,
      onProgress,
      connectTimeoutMs: connectShare * remainingMsOf(attempt),
    });
    nodes.recordResponse(url);
    signal.throwIfAborted();

    const isSuccess = response.status >= 200 && response.status < 300;
    if (!isSuccess && response.status !== acceptedStatus) {
      throw await responseError(request, { url, response });
    }
    return response;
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
