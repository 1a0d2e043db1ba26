// This node's calls to one peer, and what they reveal about that peer's health.
//
// The timeout of a call measures silence, not duration. No duration suits both a vote on a local
// network and a large value on a narrow link, and a transfer that is cut off only starts over. The
// deadline of a client's request is a separate matter: it ends the client's wait, but no call.
import { DEFAULT_TIMEOUT_MS, DndError, hasCode } from "@dnd/api";
import {
  clearTimeout,
  MAX_PACER_WAIT_MS,
  offAbort,
  onAbort,
  performance,
  type Semaphore,
  setTimeout,
} from "@dnd/async";
import {
  decode,
  encodeUnchecked,
  type RpcName,
  type RpcRequest,
  type RpcResponse,
} from "@dnd/protocol";
import { assertInvariant } from "@dnd/store/replica";
import type { ReplicationEmitter } from "../events.ts";
import type { Peer } from "../peer.ts";
import { MESSAGES, priorityOf, RPCS } from "../rpc/catalog.ts";
import { EXECUTING_NOTICE_MS } from "../rpc/connection_table.ts";
import type { PeerTransport } from "../rpc/transport.ts";
import { PROGRESS_INTERVAL_MS } from "../rpc/websocket.ts";
import { TIMED_OUT_POLLS } from "../rpc/websocket_pool.ts";
import { CircuitBreaker, isResponseFromPeer, SILENCE_THRESHOLD_MS } from "./circuit_breaker.ts";
import { LatencyTracker } from "./latency_tracker.ts";

/**
 * How long an RPC may be silent. One whose bytes keep moving can take much longer. A request with
 * the default timeout then has time to try another replica.
 */
export const RPC_TIMEOUT_MS: number = DEFAULT_TIMEOUT_MS / 2;

/**
 * How long an outage must last before quorums stop waiting for the peer. In a rolling restart, the
 * news that one member is down can arrive before the news that the previous one is back, and a
 * quorum would seem impossible for a moment.
 */
export const OUTAGE_CONFIRMATION_MS = 750;

/** Scales the estimated time to connect, so that jitter does not make a distant peer silent. */
const CONNECT_MARGIN = 1.25;

assertInvariant(
  EXECUTING_NOTICE_MS + PROGRESS_INTERVAL_MS <= SILENCE_THRESHOLD_MS,
  "a peer that is executing a request says so before it counts as silent",
);
assertInvariant(
  TIMED_OUT_POLLS * PROGRESS_INTERVAL_MS < RPC_TIMEOUT_MS,
  "the connection pool can tell an RPC that has timed out from one that was cancelled",
);
assertInvariant(MAX_PACER_WAIT_MS < RPC_TIMEOUT_MS, "a paced RPC starts before it times out");

/**
 * - `healthy`: the peer responds about as fast as the other peers
 * - `slow`: it responds much later than they do, and is chosen last
 * - `silent`: it has stopped responding, and writes at `w=one` no longer wait for it
 * - `unreachable`: gossip or failed RPCs have shown an outage, and quorums no longer wait either
 */
export type Health = "healthy" | "slow" | "silent" | "unreachable";

export interface CallOptions {
  /** Abandons the call. */
  signal?: AbortSignal | undefined;
  /**
   * How long the call may be silent. Default: 5 s. A shorter timeout is extended by the time to
   * connect to a distant peer, and does not count as a failure of that peer.
   */
  timeoutMs?: number | undefined;
  /** Marks a large transfer, and is called whenever its bytes have moved. */
  onProgress?: (() => void) | undefined;
  /** See `TransportRequest`. Default: false. */
  isSmall?: boolean | undefined;
}

export interface LinkOptions {
  transport: PeerTransport;
  events: ReplicationEmitter;
  /** Limits the concurrent probes of silent peers, across all links of this node. */
  probeSlots: Semaphore;
  /** Returns the typical latency of the other peers, or `Infinity` without any. */
  latencyOfOthersMs: () => number;
  spansRegions?: boolean | undefined;
}

export class Link {
  #peer: Peer;
  readonly #options: LinkOptions;
  readonly #breaker: CircuitBreaker;
  readonly #latency: LatencyTracker;
  /** Also counts pings, so that it soon forgets a single late response of an idle peer. */
  readonly #latencyWithPings = new LatencyTracker(() => Infinity);
  /** The controllers of successful calls, which are reused because creating one is expensive. */
  readonly #spareControllers: AbortController[] = [];
  /** When gossip reported the peer as down. */
  #downAt: number | undefined;
  #pingedAt = 0;
  #ping: "answered" | "in-flight" | "failed" = "answered";

  constructor(peer: Peer, options: LinkOptions) {
    this.#peer = peer;
    this.#options = options;
    this.#breaker = new CircuitBreaker(() => this.#probe(), options.probeSlots);
    this.#latency = new LatencyTracker(options.latencyOfOthersMs, options);
    this.update(peer);
  }

  get peer(): Peer {
    return this.#peer;
  }

  get health(): Health {
    const outageSince = Math.min(this.#downAt ?? Infinity, this.#breaker.openedAt ?? Infinity);
    if (outageSince !== Infinity && performance.now() - outageSince > OUTAGE_CONFIRMATION_MS) {
      return "unreachable";
    }
    if (!this.#breaker.isResponsive) {
      return "silent";
    }
    return this.#latency.isSlow ? "slow" : "healthy";
  }

  /** The error that has opened the circuit, while calls fail without being sent. */
  get failure(): Error | undefined {
    return this.#breaker.failure;
  }

  /** How long the peer has been silent while a fast request is in flight, or 0 without one. */
  get silenceMs(): number {
    return this.#breaker.silenceMs;
  }

  /** Whether gossip has reported the peer as down for longer than a rolling restart explains. */
  get isDown(): boolean {
    return this.#downAt !== undefined && performance.now() - this.#downAt > OUTAGE_CONFIRMATION_MS;
  }

  /**
   * Whether the peer has been asked, and has sent nothing at all for the time that confirms an
   * outage. A distant peer also gets the round trips that a new connection takes.
   */
  get hasStoppedAnswering(): boolean {
    const { unansweredMs } = this.#breaker;
    const limitMs = Math.max(OUTAGE_CONFIRMATION_MS, CONNECT_MARGIN * this.#latency.connectMs);
    return unansweredMs > limitMs;
  }

  /** What the responses have shown of the peer's distance and load. */
  get latency(): Readonly<Pick<LatencyTracker, "averageMs" | "transitMs" | "staysSlow">> {
    return this.#latency;
  }

  /** Whether the peer has been down, or silent for long, since a time of the monotonic clock. */
  hadOutageSince(time: number): boolean {
    return !this.#peer.isAlive || this.#breaker.hadOutageSince(time);
  }

  /**
   * Whether the last {@linkcode ping} has had no response. Those to other calls do not count: if a
   * peer loses packets, some of its connections work while others wait for a retransmission.
   */
  get hasUnansweredPing(): boolean {
    return this.#ping !== "answered";
  }

  /** How long a ping can take if it must first connect. Lost packets do not raise it. */
  get expectedPingMs(): number {
    return this.#latencyWithPings.fastestConnectMs;
  }

  /** When the peer was last pinged, by the monotonic clock. */
  get pingedAt(): number {
    return this.#pingedAt;
  }

  /**
   * Asks for a sign of life, unless that request is already on its way. A ping has no effect on
   * {@linkcode health}.
   */
  ping(): void {
    this.#pingedAt = performance.now();
    if (this.#ping === "in-flight") {
      return;
    }

    this.#ping = "in-flight";
    this.call("Echo", { responseBytes: 0 }).then(
      () => (this.#ping = "answered"),
      (error: unknown) => (this.#ping = isResponseFromPeer(error) ? "answered" : "failed"),
    );
  }

  /** Applies news from gossip. A peer that has come back gets a closed circuit breaker. */
  update(peer: Peer): void {
    if (peer.isAlive && !this.#peer.isAlive) {
      this.#breaker.reset();
    }
    this.#downAt = peer.isAlive ? undefined : (this.#downAt ?? performance.now());
    this.#peer = peer;
  }

  /** Stops probing. Calls still work. */
  close(): void {
    this.#breaker.stop();
  }

  /**
   * @throws {DndError} `unreachable` at once while the circuit is open, or `timeout`
   * @throws what the transport throws, or the reason of the signal
   */
  async call<Name extends RpcName>(
    name: Name,
    request: RpcRequest<Name>,
    options: CallOptions = {},
  ): Promise<RpcResponse<Name>> {
    const { reveals } = RPCS[name];
    const body = encodeUnchecked(MESSAGES[name].request, request);
    const isPaced = priorityOf(name, request) === "paced";
    if (reveals === "nothing") {
      return decode(MESSAGES[name].response, await this.#send(name, body, isPaced, options));
    }

    const attempt = this.#breaker.begin({ isFast: reveals !== "failure" && !isPaced });
    let response: Uint8Array;
    try {
      response = await this.#send(name, body, isPaced, options);
    } catch (error) {
      const { signal, timeoutMs = RPC_TIMEOUT_MS } = options;
      const hitShortTimeout = timeoutMs < RPC_TIMEOUT_MS && hasCode(error, "timeout");
      const isAbandoned = signal?.aborted === true || hitShortTimeout;
      this.#breaker.end(attempt, isAbandoned ? "abandoned" : (error as Error));
      throw error;
    }
    this.#breaker.end(attempt, "answered");
    return decode(MESSAGES[name].response, response);
  }

  /** Sends a read of no keys. Skips a peer that is down, because gossip detects its return. */
  async #probe(): Promise<boolean> {
    if (!this.#peer.isAlive) {
      return false;
    }
    await this.#send("Read", new Uint8Array(), false, {});
    return true;
  }

  /** Hands a request to the transport, times it out, and measures it. */
  async #send(
    name: RpcName,
    body: Uint8Array,
    isPaced: boolean,
    { signal, timeoutMs = RPC_TIMEOUT_MS, onProgress, isSmall = false }: CallOptions,
  ): Promise<Uint8Array> {
    signal?.throwIfAborted();
    const { transport, events } = this.#options;
    const peer = this.#peer;
    const controller = this.#spareControllers.pop() ?? createController();
    const startedAt = performance.now();
    // Do not record the latency of a large transfer or a paced call. Its duration depends on its
    // size or on the peer's pacer, and would make a healthy peer look slow.
    let showsLatency = RPCS[name].reveals === "latency" && !isPaced && onProgress === undefined;

    // On an abort, also reject the call directly, in case the transport ignores its signal.
    let endWait: (reason: unknown) => void;
    const abort = (reason: unknown) => {
      controller.abort(reason);
      endWait(reason);
    };
    const cancel = () => abort(signal?.reason);
    const silenceMs = timeoutMs + (timeoutMs < RPC_TIMEOUT_MS ? this.#latency.connectMs : 0);
    const timer = setTimeout(() => {
      abort(new DndError("timeout", `Timed out after ${silenceMs} ms`));
    }, silenceMs);
    const recordProgress = () => {
      showsLatency = false;
      timer.refresh();
      this.#breaker.reset();
      onProgress?.();
    };

    let response: Uint8Array | undefined;
    let error: Error | undefined;
    onAbort(signal, cancel);
    try {
      response = await new Promise<Uint8Array>((resolve, reject) => {
        endWait = reject;
        const request = {
          name,
          body,
          isPaced,
          isSmall,
          signal: controller.signal,
          onProgress: recordProgress,
        };
        transport(peer, request).then(resolve, reject);
      });
      const receivedAt = performance.now();
      if (showsLatency) {
        this.#latency.record(name, startedAt, receivedAt);
      }
      if (showsLatency || name === "Echo") {
        this.#latencyWithPings.record(name, startedAt, receivedAt);
      }
      if (!controller.signal.aborted) {
        this.#spareControllers.push(controller);
      }
      return response;
    } catch (cause) {
      error = cause as Error;
      throw cause;
    } finally {
      clearTimeout(timer);
      offAbort(signal, cancel);
      const durationMs = performance.now() - startedAt;
      const receivedBytes = response?.length ?? 0;
      events.emit("rpc", { name, peer, durationMs, sentBytes: body.length, receivedBytes, error });
    }
  }
}

/** A callback that stays keeps the signal's listener, which each call would otherwise add again. */
function createController(): AbortController {
  const controller = new AbortController();
  onAbort(controller.signal, () => undefined);
  return controller;
}
