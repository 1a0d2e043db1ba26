// Finds a peer that responds, but much later than the others, like Cassandra's dynamic snitch.
//
// Peers are not ranked by latency. Noise would keep reordering them, and a coordinator's reads
// share RPCs only while it keeps to the same few. A peer is either *slow*, and chosen last, or not.
//
// Responses are weighted by time and not by number. A throttled process answers many requests at
// once in its short turn, and then lets a single one wait for the rest of the period.
//
// A slow peer gets no reads, so its heartbeats show when it has recovered. Only they decide whether
// it is reported: they are alike for all peers, whereas the preferred one gets all the large reads.
//
// In a cluster that spans regions, a distant peer is still chosen last, but it is not reported.
// Distance delays every heartbeat alike, whereas a busy or throttled peer answers some much sooner
// than others. So only the time beyond the fastest recent heartbeat counts there.
import type { RpcName } from "@dnd/protocol";

/**
 * A response is *late* if it exceeds this multiple of the other peers' latency, plus the margin.
 */
const LATE_FACTOR = 3;
const LATE_MARGIN_MS = 5;

/** The time constant of the moving averages. */
const WINDOW_MS = 500;

/** Caps a response's weight, so that a single late one after a pause cannot mark a peer as slow. */
const MAX_WEIGHT = 0.25;

/** The share of late responses above which a peer becomes slow, and above which it remains so. */
const SLOW_SHARE = { enter: 0.4, remain: 0.15 };

/** Like `SLOW_SHARE`, for reporting a peer to operators. It averages over about ten heartbeats. */
const REPORT_SHARE = { enter: 0.55, remain: 0.3 };
const HEARTBEAT_WEIGHT = 0.1;

/**
 * The lowest round trip is tracked over the current period and the previous one. A period lasts for
 * at least `WINDOW_MS` and this many responses. With fewer, two slow heartbeats could make a busy
 * peer look distant.
 */
const MIN_PERIOD_RESPONSES = 5;

/** The shortest round trip that is attributed to distance. Processing alone can take this long. */
const MIN_DISTANCE_MS = 4;

/**
 * A peer's distance is estimated from the fastest of this many heartbeats. A report takes more late
 * heartbeats than that, so the estimate adapts to a longer route before the peer is reported.
 */
const DISTANCE_HEARTBEATS = 6;

/** Scales the estimated distance, so that jitter on a long route does not count as lateness. */
const DISTANCE_FACTOR = 1.25;

/** The longest round trip that is attributed to the distance between two regions. */
const MAX_DISTANCE_MS = 400;

/** The round trips of a first call: TCP, TLS, the WebSocket handshake and the call itself. */
const ROUND_TRIPS_TO_CONNECT = 4;

/** The recent latency of one peer. */
export class LatencyTracker {
  /** Undefined until the first response. */
  averageMs: number | undefined;
  isSlow = false;
  /** Whether enough of the recent heartbeats were late to report the peer as `peer-slow`. */
  staysSlow = false;
  readonly #othersMs: () => number;
  readonly #spansRegions: boolean;
  #recentHeartbeatsMs: number[] = [];
  #lateShare = 0;
  #lateHeartbeatShare = 0;
  #lastResponseAt = -Infinity;
  #lowest = { since: -Infinity, count: 0, currentMs: Infinity, previousMs: Infinity };

  /** @param othersMs returns the typical latency of the other peers, or `Infinity` without any */
  constructor(
    othersMs: () => number,
    { spansRegions = false }: { spansRegions?: boolean | undefined } = {},
  ) {
    this.#spansRegions = spansRegions;
    this.#othersMs = othersMs;
  }

  /** The link's round trip, if it is most of the latency: the peer is distant rather than busy. */
  get transitMs(): number | undefined {
    const { averageMs = Infinity } = this;
    const lowestMs = this.#lowestMs;
    return lowestMs >= MIN_DISTANCE_MS && lowestMs > averageMs / 2 ? lowestMs : undefined;
  }

  /** The estimated time for a call that must first connect. It is added to short timeouts. */
  get connectMs(): number {
    return Math.round(ROUND_TRIPS_TO_CONNECT * Math.min(this.averageMs ?? 0, MAX_DISTANCE_MS));
  }

  /** Like {@linkcode connectMs}, but judging by the fastest of the recent responses. */
  get fastestConnectMs(): number {
    return Math.min(Math.round(ROUND_TRIPS_TO_CONNECT * this.#lowestMs), this.connectMs);
  }

  get #lowestMs(): number {
    return Math.min(this.#lowest.currentMs, this.#lowest.previousMs);
  }

  /** Records a response. The times are those of the monotonic clock. */
  record(name: RpcName, sentAt: number, receivedAt: number): void {
    const durationMs = receivedAt - sentAt;
    const weight = Math.min((receivedAt - this.#lastResponseAt) / WINDOW_MS, MAX_WEIGHT);
    this.#lastResponseAt = receivedAt;
    this.averageMs = blend(this.averageMs ?? durationMs, durationMs, weight);

    const { since, count, currentMs } = this.#lowest;
    if (receivedAt - since > WINDOW_MS && count >= MIN_PERIOD_RESPONSES) {
      this.#lowest = { since: receivedAt, count: 0, currentMs: Infinity, previousMs: currentMs };
    }
    this.#lowest.count++;
    this.#lowest.currentMs = Math.min(this.#lowest.currentMs, durationMs);

    this.#lateShare = blend(this.#lateShare, Number(this.#isLate(durationMs)), weight);
    this.isSlow = this.#lateShare > SLOW_SHARE[this.isSlow ? "remain" : "enter"];

    if (name === "Heartbeat") {
      this.#recentHeartbeatsMs = [...this.#recentHeartbeatsMs, durationMs].slice(
        -DISTANCE_HEARTBEATS,
      );
      const distanceMs = this.#spansRegions ? Math.min(...this.#recentHeartbeatsMs) : 0;
      const isLate = this.#isLate(
        durationMs - Math.min(DISTANCE_FACTOR * distanceMs, MAX_DISTANCE_MS),
      );
      this.#lateHeartbeatShare = blend(this.#lateHeartbeatShare, Number(isLate), HEARTBEAT_WEIGHT);
      this.staysSlow = this.#lateHeartbeatShare > REPORT_SHARE[this.staysSlow ? "remain" : "enter"];
    }
  }

  #isLate(durationMs: number): boolean {
    const excessMs = durationMs - LATE_MARGIN_MS;
    return excessMs > 0 && excessMs > LATE_FACTOR * this.#othersMs();
  }
}

/** One step of an exponentially weighted moving average. */
function blend(average: number, sample: number, weight: number): number {
  return average + weight * (sample - average);
}
