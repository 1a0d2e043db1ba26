// Keeps few requests open at a node. The calls that are made meanwhile wait, and leave together, so
// load makes the batches larger instead of the connections more, as with Nagle's algorithm.
//
// The slower the nodes are, the fewer are open: reading a request is work that a node cannot
// refuse. But a single request can also be slow because of its keys. So a further one is sent after
// a while in any case, and if that is much faster, the earlier ones no longer count.
import { performance } from "@dnd/async";
import type { TimeLimit } from "../time_limit.ts";
import type { RecentLatency } from "../failover/recent_latency.ts";

const MAX_OPEN_REQUESTS = 4;

/** Fewer are open if their latencies would add up to more than this. */
const MAX_TOTAL_LATENCY_MS = 500;

/** The wait behind the open requests grows within these bounds, unless the nodes are slower. */
const MIN_WAIT_MS = 50;
const MAX_WAIT_MS = 500;

/** Unless the nodes are overloaded, a call waits here for at most this share of its timeout. */
const MAX_WAIT_SHARE = 0.1;

/** A request is slow for its own reasons once it has taken this many times as long as others. */
const OUTLIER_RATIO = 3;

/** The requests of one consistency level to one node. Times are by the monotonic clock. */
export class Gathering {
  readonly #latency: RecentLatency;
  /** The oldest comes first. */
  #open: { sentAt: number }[] = [];
  /** When the most urgent of the waiting calls must leave. It takes those before it along. */
  #dueAt = Infinity;

  constructor(latency: RecentLatency) {
    this.#latency = latency;
  }

  /** Returns when a call may leave, unless a request ends before. */
  opensAt({ endsAt, timeoutMs }: TimeLimit): number {
    const [oldest] = this.#open;
    const latest = this.#open.at(-1);
    if (oldest === undefined || latest === undefined) {
      return 0;
    }

    const latencyMs = Math.max(this.#latency.ms, performance.now() - oldest.sentAt);
    const allowed = Math.min(Math.floor(MAX_TOTAL_LATENCY_MS / latencyMs), MAX_OPEN_REQUESTS);
    if (this.#open.length < allowed) {
      return 0;
    }
    const waitMs = Math.min(Math.max(latest.sentAt - oldest.sentAt, MIN_WAIT_MS), MAX_WAIT_MS);
    if (this.#latency.isOverloaded) {
      return latest.sentAt + Math.max(waitMs, OUTLIER_RATIO * this.#latency.ms);
    }
    // The nodes may only be far away, and further requests then do no harm.
    this.#dueAt = Math.min(this.#dueAt, endsAt - (1 - MAX_WAIT_SHARE) * timeoutMs);
    return Math.min(latest.sentAt + Math.max(waitMs, this.#latency.ms / 2), this.#dueAt);
  }

  /** Counts a request, and returns the function that ends it. */
  open(): (end: { isRefused: boolean }) => void {
    const request = { sentAt: performance.now() };
    this.#open.push(request);
    this.#dueAt = Infinity;

    return ({ isRefused }) => {
      const now = performance.now();
      const maxAgeMs = isRefused ? Infinity : OUTLIER_RATIO * (now - request.sentAt);
      this.#open = this.#open.filter((each) => each !== request && now - each.sentAt <= maxAgeMs);
    };
  }
}
