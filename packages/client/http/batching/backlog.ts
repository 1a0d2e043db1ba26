// How long calls may wait in the client for their window.
//
// A burst should succeed if it can, so its calls may use most of their timeouts. But if calls keep
// arriving faster than they leave, many must fail anyway. Long waits would then only make the rest
// slow, and keep the cluster busy long after the load has fallen.
import { performance } from "@dnd/async";
import type { RecentLatency } from "../failover/recent_latency.ts";
import type { TimeLimit } from "../time_limit.ts";

/** Arrivals and departures are compared over this time. */
const PERIOD_MS = 1_000;

/** A backlog that grows for fewer periods in a row consists of bursts. */
const MIN_GROWING_PERIODS = 3;

/** Callers that each await their call arrive just as fast as they leave, and are no overload. */
const MAX_ARRIVAL_RATIO = 1.2;

/** The share of its timeout for which a call waits under overload. */
const OVERLOAD_WAIT_SHARE = 0.2;

/** The calls that wait for one window. Times are by the monotonic clock. */
export class Backlog {
  readonly #latency: RecentLatency;
  #period = { startedAt: 0, arrivedCount: 0, sentCount: 0 };
  #growingCount = 0;
  /** The calls that were made until this time have the short wait. */
  #overloadedUntil = -Infinity;

  constructor(latency: RecentLatency) {
    this.#latency = latency;
  }

  /** Counts a call that begins to wait. */
  join({ isEmpty }: { isEmpty: boolean }): void {
    if (isEmpty) {
      this.#period = { startedAt: performance.now(), arrivedCount: 0, sentCount: 0 };
      this.#growingCount = 0;
    }
    this.#endPeriodIfDue();
    this.#period.arrivedCount++;
  }

  /** Counts a call that has waited, and is now sent. */
  recordSend(): void {
    this.#endPeriodIfDue();
    this.#period.sentCount++;
  }

  /**
   * Whether a call should fail instead of being sent. Its wait includes that for the earlier calls
   * on its key, which have been in the backlog in its place.
   */
  isTooLate(limit: TimeLimit, { hasJoined }: { hasJoined: boolean }): boolean {
    const { timeoutMs, endsAt } = limit;
    const shareUsed = 1 - limit.remainingMs / timeoutMs;
    return (
      (endsAt - timeoutMs <= this.#overloadedUntil && shareUsed > OVERLOAD_WAIT_SHARE) ||
      (hasJoined && limit.remainingMs < this.#latency.neededMs(limit))
    );
  }

  #endPeriodIfDue(): void {
    const now = performance.now();
    const { startedAt, arrivedCount, sentCount } = this.#period;
    // A period lasts until an answer. The cluster may have paused, and soon catch up.
    if (now - startedAt < PERIOD_MS || this.#latency.answeredAt < startedAt) {
      return;
    }

    const isGrowing = arrivedCount > MAX_ARRIVAL_RATIO * sentCount;
    this.#growingCount = isGrowing ? this.#growingCount + 1 : 0;
    if (this.#growingCount >= MIN_GROWING_PERIODS) {
      this.#overloadedUntil = now + PERIOD_MS;
    }
    this.#period = { startedAt: now, arrivedCount: 0, sentCount: 0 };
  }
}
