// Decides when a request may leave for a node. A call that waits in the client costs the cluster
// nothing, and if it times out there, it is known not to have been applied.
//
// The calls in flight have a total *weight*. Like TCP's congestion window, its limit starts low,
// rises while it is in use and the node serves the calls, and falls when the node refuses some.
import { clearTimeout, performance, setTimeout } from "@dnd/async";
import type { Slot } from "../delivery/plan.ts";

/** The share of the greatest limit with which a window starts. */
const INITIAL_SHARE = 1 / 8;

/** After a refusal, the limit is this share of what the node has accepted. */
const DECREASE_FACTOR = 0.75;
const MIN_LIMIT = 8;

/** An answer within this time shows that the node's queues are short. */
const PROMPT_MS = 500;

/** By which share of its weight a request raises the limit, if it is slow after a refusal. */
const CAUTIOUS_GROWTH = 1 / 16;

/** Without a refusal for this long, a slow node may just be far away. */
const CAUTION_MS = 30_000;

/** The longest pause after a request that was refused as a whole. */
const MAX_PAUSE_MS = 1_000;

/** An older request waits for something else than a queue, and so leaves the limit to others. */
const STUCK_MS = 2_000;

export interface WindowOptions {
  maxWeight: number;
  /** Is called when the window may have opened. */
  onRoom: () => void;
}

interface OpenRequest {
  sentAt: number;
  weight: number;
}

/** What a window has sent to one node. Times are by the monotonic clock. */
interface Traffic {
  limit: number;
  /** Includes the calls that are about to be sent. */
  weight: number;
  /** The oldest comes first. */
  readonly open: Set<OpenRequest>;
  pausedUntil: number;
  refusedAt: number;
}

/** Limits the requests of one kind, for each node. */
export class SendWindow {
  readonly #options: WindowOptions;
  readonly #traffic = new Map<string, Traffic>();
  #wakeUp: { at: number; timer: ReturnType<typeof setTimeout> } | undefined;

  constructor(options: WindowOptions) {
    this.#options = options;
  }

  /**
   * Whether a call may leave now. If not, `onRoom` will be called.
   *
   * @param notBefore the end of a wait that the caller has its own reason for
   */
  tryPass(url: string, notBefore = 0): boolean {
    const now = performance.now();
    const opensAt = Math.max(this.#opensAt(this.#trafficOf(url), now), notBefore);
    const wakeAt = Math.min(opensAt, now + STUCK_MS);
    if (opensAt > now && wakeAt < (this.#wakeUp?.at ?? Infinity)) {
      clearTimeout(this.#wakeUp?.timer);
      const timer = setTimeout(
        () => {
          this.#wakeUp = undefined;
          this.#options.onRoom();
        },
        Math.ceil(wakeAt - now),
      );
      // The deadlines of the waiting calls keep the process alive. A browser's timer is a number.
      timer.unref?.();
      this.#wakeUp = { at: wakeAt, timer };
    }
    return opensAt <= now;
  }

  /** Counts a call that has passed. Its request must then be opened with that weight. */
  reserve(url: string, weight: number): void {
    this.#trafficOf(url).weight += weight;
  }

  open(url: string, weight: number): Slot {
    const traffic = this.#trafficOf(url);
    const request = { sentAt: performance.now(), weight };
    traffic.open.add(request);
    return { release: (refusal) => this.#close(traffic, request, refusal) };
  }

  #trafficOf(url: string): Traffic {
    return this.#traffic.getOrInsertComputed(url, () => ({
      limit: INITIAL_SHARE * this.#options.maxWeight,
      weight: 0,
      open: new Set(),
      pausedUntil: 0,
      refusedAt: -Infinity,
    }));
  }

  /** Returns when the next call may leave, unless a request ends before. */
  #opensAt({ limit, weight, open, pausedUntil }: Traffic, now: number): number {
    if (weight >= this.#options.maxWeight) {
      return Infinity;
    }

    let opensAt = pausedUntil;
    let countedWeight = weight;
    for (const request of open) {
      if (countedWeight < limit) {
        break;
      }
      countedWeight -= request.weight;
      opensAt = Math.max(opensAt, request.sentAt + STUCK_MS);
    }
    return countedWeight < limit ? opensAt : now + STUCK_MS;
  }

  #close(traffic: Traffic, request: OpenRequest, refusal: Parameters<Slot["release"]>[0]): void {
    if (!traffic.open.delete(request)) {
      return;
    }
    const { maxWeight, onRoom } = this.#options;
    const now = performance.now();

    if (refusal === undefined) {
      const isQueued = now - request.sentAt >= PROMPT_MS && now - traffic.refusedAt < CAUTION_MS;
      const growth = isQueued ? CAUTIOUS_GROWTH : 1;
      if (2 * traffic.weight >= traffic.limit) {
        traffic.limit = Math.min(traffic.limit + growth * request.weight, maxWeight);
      }
      traffic.pausedUntil = 0;
    } else if (maxWeight < Infinity) {
      const accepted = Math.min(traffic.limit, traffic.weight - refusal.share * request.weight);
      traffic.limit = Math.max(accepted * DECREASE_FACTOR, MIN_LIMIT);
      const pauseMs = Math.min(refusal.retryAfterMs ?? MAX_PAUSE_MS, MAX_PAUSE_MS);
      traffic.pausedUntil = refusal.share === 1 ? now + pauseMs : 0;
      traffic.refusedAt = now;
    }

    traffic.weight -= request.weight;
    onRoom();
  }
}
