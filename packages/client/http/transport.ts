// Any node can coordinate any request, so a request that one node fails is sent to the next.
// delivery/delivery.ts decides when and where. This file makes each send, and holds what all the
// requests of a client share: the nodes, the cluster's time, the hedge delays and the budget.
import {
  CONTENDED_HEADER,
  type ConsistencyLevel,
  type DegradedAnswer,
  type DndError,
  hasCode,
} from "@dnd/api";
import { onAbort, sleep } from "@dnd/async";
import { ClusterClock } from "./cluster_clock.ts";
import { isDegraded } from "./decode.ts";
import { Call } from "./failover/call.ts";
import { Delivery } from "./delivery/delivery.ts";
import type { DeliveryPlan } from "./delivery/plan.ts";
import type { Send } from "./delivery/send.ts";
import { HedgeDelay } from "./delivery/hedge_delay.ts";
import { Probes } from "./delivery/probes.ts";
import { RetryBudget } from "./delivery/retry_budget.ts";
import { NodeSelector } from "./failover/node_selector.ts";
import { type Get, type HttpClient, type HttpResponse, isFromNode } from "./runtime/http_client.ts";
import type { ApiRequest, ApiResponse, RequestMessage } from "./request.ts";
import { GET_TIME_ACTION, responseError } from "./request_errors.ts";
import { TimeLimit } from "./time_limit.ts";

/** A send that cannot connect ends this early, so that it is known to have had no effect. */
const MAX_CONNECT_SHARE = 0.5;

const CONTENDED_HEADER_NAME = CONTENDED_HEADER.toLowerCase();

/** The cheapest request that a node answers. */
const LIVENESS: RequestMessage = { method: "GET", path: "/health" };

export interface TransportOptions {
  /** At least one base URL, without a trailing slash. The first is preferred. */
  urls: readonly string[];
  token?: string;
  /** The timeout of a request that does not set its own. */
  timeoutMs: number;
  http: HttpClient;
  /** The level of a call that does not set its own. Default: that of the node. */
  consistency?: ConsistencyLevel | undefined;
  /** Default: nothing is reported. */
  reportDegraded?: (answer: DegradedAnswer) => void;
  /** Default: 100 ms. */
  minHedgeDelayMs?: number;
}

/** Sends requests to the nodes of a cluster. */
export class Transport {
  readonly urls: readonly string[];
  readonly defaultTimeoutMs: number;
  readonly defaultLevel: ConsistencyLevel | undefined;
  /** Aborts when the transport closes. */
  readonly closing: AbortSignal;
  readonly nodes: NodeSelector;
  readonly probes: Probes;
  readonly clock: ClusterClock = new ClusterClock();
  /** Tells the application of a degraded answer that it is about to get. */
  readonly reportDegraded: (answer: DegradedAnswer) => void;
  readonly #options: TransportOptions;
  readonly #closer = new AbortController();
  readonly #delays = new Map<string, HedgeDelay>();
  readonly #budget = new RetryBudget();
  #clockSync: Promise<void> | undefined;

  constructor(options: TransportOptions) {
    const { urls, http, consistency } = options;
    this.#options = options;
    this.urls = urls;
    this.defaultTimeoutMs = options.timeoutMs;
    this.defaultLevel = consistency;
    this.reportDegraded = options.reportDegraded ?? (() => {});
    this.closing = this.#closer.signal;
    // This keeps the signal's listener in place, which each lone call would otherwise add again.
    onAbort(this.closing, () => http.close());

    const get: Get = (url, signal, { channel = 0, needsNewConnection = false } = {}) => {
      const request = { method: "GET", headers: this.#headers(), body: undefined, signal };
      return http.request(url, { ...request, channel, needsNewConnection });
    };
    this.nodes = new NodeSelector(urls, { get, closing: this.closing });
    this.probes = new Probes(this.nodes, this.#budget);
  }

  /** Aborts all pending requests. Later requests fail with the code `closed`. */
  close(): void {
    this.#closer.abort();
  }

  /** Waits for `delayMs`. Resolves early if the transport closes or the signal aborts. */
  sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
    return sleep(delayMs, signal, this.closing);
  }

  /** Sends a request and reads the whole response. */
  send(request: ApiRequest): Promise<ApiResponse> {
    return this.retry(request, (send) => this.exchange(request, send));
  }

  /** Calls `run` for each send of a request, and returns the result of the one that wins. */
  async retry<T>(request: ApiRequest, run: (send: Send) => Promise<T>): Promise<T> {
    const { action, isWrite, isCheap = false, timeoutMs = this.defaultTimeoutMs } = request;
    const limit = new TimeLimit({ ...request, timeoutMs }, this.closing);
    const call = new Call({ action, kind: isWrite ? "once" : "read" }, limit);
    const transmit = async (send: Send) => [{ value: await run(send) }];
    const group = isCheap ? action : "long work";
    const probe = this.nodes.hasOneUrl ? undefined : "alive";

    try {
      this.deliver({ calls: [call], transmit, group, isCheap, probe });
      return await call.wait<T>();
    } finally {
      limit.deadline.release();
    }
  }

  /** Gets calls answered. `onEnd` is called when all have settled. */
  deliver<C extends Call>(plan: DeliveryPlan<C>, onEnd?: () => void): void {
    const delay = this.#delays.getOrInsertComputed(
      plan.group,
      () => new HedgeDelay(this.#options.minHedgeDelayMs),
    );
    const syncClock = (timeoutMs: number) => this.#syncClock(timeoutMs);
    const { mayResend } = this.#options.http;
    const { nodes, clock, probes } = this;
    const context = { nodes, clock, delay, budget: this.#budget, probes, mayResend, syncClock };
    new Delivery(plan, context, onEnd);
  }

  /** Makes one send. Throws if the response has an error status, or is not from a node. */
  async exchange(message: RequestMessage, send: Send): Promise<ApiResponse> {
    const response = await this.open(message, send);
    const body = await response.bytes();
    send.isDegraded = isDegraded(response);
    return { headers: response.headers, body };
  }

  /** Like {@linkcode exchange}, but leaves the body to the caller. */
  async open(message: RequestMessage, send: Send): Promise<HttpResponse> {
    const { method, path, body, acceptedStatuses } = message;
    const { url, channel, needsNewConnection } = send.endpoint;
    const { signal } = send.deadline;

    send.uploadBytes = body?.length ?? 0;
    const response = await this.#options.http.request(url + path, {
      method,
      headers: this.#headers(message.headers),
      body,
      signal,
      connectTimeoutMs: (send.calls[0] as Call).limit.remainingMs * MAX_CONNECT_SHARE,
      channel,
      needsNewConnection,
    });
    signal.throwIfAborted();
    send.hasResponse = true;

    const { status, headers } = response;
    if (!isFromNode(response)) {
      throw await responseError(url, response);
    }
    send.nodeId = headers.get("dnd-node") ?? undefined;
    this.clock.addSample(headers.get("dnd-time"), send.sentAt);
    const { key, keys } = (send.calls[0] as Call).description;
    if (key !== undefined && headers.get(CONTENDED_HEADER_NAME) === "true") {
      (keys ?? [key]).forEach((each) => this.nodes.recordContention(each));
    }
    if (status < 300 || acceptedStatuses?.includes(status) === true) {
      return response;
    }

    const error = await responseError(url, response);
    send.isDegraded = isDegraded(response);
    throw error;
  }

  /** Asks for the time. Concurrent callers share one request, which also finds a working node. */
  #syncClock(timeoutMs: number): Promise<void> {
    const request = { ...LIVENESS, action: GET_TIME_ACTION, isWrite: false, isCheap: true };
    const ask = async (send: Send) => {
      const { headers } = await this.exchange(request, send);
      // A node that cannot confirm its time is probably cut off, so prefer any other.
      send.isDegraded = headers.get("dnd-time") === null;
      return send.isDegraded;
    };
    const onError = (error: DndError) => {
      if (this.clock.isStale && !hasCode(error, "invalid-response") && !hasCode(error, "timeout")) {
        throw error;
      }
      // A proxy may answer this path itself. The response to the write will then bring the time.
      return hasCode(error, "invalid-response");
    };
    return (this.#clockSync ??= this.retry({ ...request, timeoutMs }, ask)
      .catch(onError)
      .then((lacksTime) => (lacksTime ? this.clock.recordNoTime() : undefined))
      .finally(() => (this.#clockSync = undefined)));
  }

  #headers(headers: Record<string, string> = {}): Record<string, string> {
    const { token } = this.#options;
    return token === undefined ? headers : { ...headers, authorization: `Bearer ${token}` };
  }
}
