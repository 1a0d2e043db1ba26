// A circuit breaker for the RPCs to one peer (Nygard, "Release It!", 2007). It is Dynamo's local
// notion of failure (section 4.8.3), and covers what gossip cannot see: a peer that answers UDP
// while its TCP port is blocked, and the seconds before a failed peer is declared dead.
//
// It reacts in two stages. A peer that has been *silent* for a moment still gets requests, but
// writes at `w=one` stop waiting for it. Once an RPC has failed, the circuit *opens*: requests fail
// at once, and only a background probe is sent until the peer responds again.
//
// Both stages depend on silence, not on latency. A busy peer is slow, but it keeps responding.
// The progress of a large message counts as a response.
import { hasCode } from "@dnd/api";
import { performance, resultWithin, type Semaphore, sleep } from "@dnd/async";
import { MIN_PAUSE_MS } from "./pause_detector.ts";
import { isRpcError, notDeliveredError } from "../rpc/transport.ts";

export const SILENCE_THRESHOLD_MS = 250;
const PROBE_INTERVAL_MS = 250;

/**
 * How long to wait for a probe before sending the next, in case it was lost. A response that
 * arrives later still closes the circuit, or it would stay open for a peer that is always slow.
 */
const PROBE_RETRY_MS = 2_000;

/** A request in flight. */
export interface Attempt {
  /** Whether a healthy peer responds within milliseconds, so that a delay counts as silence. */
  readonly isFast: boolean;
  /** How many responses the peer had given when the request was sent. */
  readonly responseCount: number;
}

export class CircuitBreaker {
  readonly #probe: () => Promise<boolean>;
  readonly #probeSlots: Semaphore;
  #failure: Error | undefined;
  #openedAt = 0;
  /** When the silence or the failure began that has opened the circuit. */
  #failingSince = 0;
  #responseCount = 0;
  #fastRequestsInFlight = 0;
  /** When the peer last responded, or when the wait for fast requests began, if that was later. */
  #silentSince = 0;
  #outageEndedAt = -Infinity;
  #isProbing = false;
  #isStopped = false;

  /**
   * @param probe resolves to true if the peer has responded
   * @param probeSlots is shared by the circuit breakers of a node
   */
  constructor(probe: () => Promise<boolean>, probeSlots: Semaphore) {
    this.#probe = probe;
    this.#probeSlots = probeSlots;
  }

  /** The error that opened the circuit. Undefined while it is closed. */
  get failure(): Error | undefined {
    return this.#failure;
  }

  /** When the circuit opened, by the monotonic clock. Undefined while it is closed. */
  get openedAt(): number | undefined {
    return this.#failure === undefined ? undefined : this.#openedAt;
  }

  /** Whether the circuit is closed and the peer is not silent. */
  get isResponsive(): boolean {
    return this.#failure === undefined && this.silenceMs <= SILENCE_THRESHOLD_MS;
  }

  /** How long the peer has been silent while a fast request is in flight, or 0 without one. */
  get silenceMs(): number {
    return this.#fastRequestsInFlight > 0 ? performance.now() - this.#silentSince : 0;
  }

  /** Like {@linkcode silenceMs}, but it goes on counting once the requests have failed. */
  get unansweredMs(): number {
    return this.#failure === undefined ? this.silenceMs : performance.now() - this.#failingSince;
  }

  /** Whether the circuit has been open, or the peer silent for long, at any time since this one. */
  hadOutageSince(time: number): boolean {
    return this.#isInOutage || this.#outageEndedAt >= time;
  }

  get #isInOutage(): boolean {
    return this.#failure !== undefined || this.silenceMs >= MIN_PAUSE_MS;
  }

  /**
   * Records that a request is about to be sent. Call {@linkcode end} with its outcome.
   *
   * @throws {DndError} `unreachable` if the circuit is open
   */
  begin({ isFast }: { isFast: boolean }): Attempt {
    if (this.#failure !== undefined) {
      throw notDeliveredError(this.#failure.message, this.#failure);
    }

    if (isFast && this.#fastRequestsInFlight++ === 0) {
      this.#silentSince = performance.now();
    }
    return { isFast, responseCount: this.#responseCount };
  }

  /** @param outcome a request that its caller has `abandoned` says nothing about the peer */
  end({ isFast, responseCount }: Attempt, outcome: "answered" | "abandoned" | Error): void {
    if (outcome === "answered" || isResponseFromPeer(outcome)) {
      this.reset();
    } else if (outcome !== "abandoned" && responseCount === this.#responseCount) {
      // Open the circuit only if no other request got a response while this one was in flight.
      // Otherwise the peer is reachable, and the failure concerns only this request.
      this.#open(outcome);
    }

    if (isFast) {
      this.#fastRequestsInFlight--;
    }
  }

  /** Records a sign of life, which closes the circuit. */
  reset(): void {
    if (this.#isInOutage) {
      this.#outageEndedAt = performance.now();
    }
    this.#failure = undefined;
    this.#responseCount++;
    this.#silentSince = performance.now();
  }

  /** Stops probing for good. */
  stop(): void {
    this.#isStopped = true;
  }

  #open(failure: Error): void {
    this.#failingSince = performance.now() - this.unansweredMs;
    this.#openedAt = this.openedAt ?? performance.now();
    this.#failure = failure;
    if (!this.#isProbing) {
      void this.#probeUntilClosed();
    }
  }

  async #probeUntilClosed(): Promise<void> {
    this.#isProbing = true;
    let isSilent = hasCode(this.#failure, "timeout");
    const probe = async () => {
      const ended = this.#sendProbe().then(() => true);
      isSilent = (await resultWithin(ended, PROBE_RETRY_MS)) === undefined;
    };

    while (this.#failure !== undefined && !this.#isStopped) {
      // Limit the concurrent probes of silent peers, which pile up on an overloaded node. Probe a
      // peer that fails quickly, as with a connection reset, without waiting for a slot. It would
      // otherwise stay unreachable while its probe is queued behind the slow ones.
      await (isSilent ? this.#probeSlots.run(probe) : probe());
      if (this.#failure !== undefined) {
        await sleep(PROBE_INTERVAL_MS);
      }
    }
    this.#isProbing = false;
  }

  async #sendProbe(): Promise<void> {
    // Skip the probe if the circuit has closed while the probe was waiting for a slot.
    const isNeeded = this.#failure !== undefined && !this.#isStopped;
    if (isNeeded && (await this.#probe().catch(isResponseFromPeer))) {
      this.reset();
    }
  }
}

/** Whether an error is the peer's own response, and not that of another node at its address. */
export function isResponseFromPeer(error: unknown): boolean {
  return isRpcError(error) && error.code !== "wrong-node" && error.code !== "wrong-cluster";
}
