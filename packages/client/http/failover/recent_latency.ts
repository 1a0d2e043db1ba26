import type { TimeLimit } from "../time_limit.ts";

/** A call is sent only if it has this many times as long left as recent ones have taken. */
const HEADROOM = 2;

/** The bounds of that time, as shares of the call's timeout. */
export const MIN_REMAINING_SHARE = 0.2;
const MAX_REMAINING_SHARE = 0.7;

/** How long the nodes have taken to answer a client's calls. It rises at once, and falls fast. */
export class RecentLatency {
  /** Before the first answer, assume a busy cluster. */
  ms = 250;

  record(latencyMs: number): void {
    this.ms = Math.max(latencyMs, (this.ms + latencyMs) / 2);
  }

  /**
   * Returns how much time a call needs. With less, it would probably time out in flight, which
   * wastes the node's work, and turns the outcome `not-applied` of a write into `unknown`.
   */
  neededMs({ timeoutMs }: TimeLimit): number {
    const share = Math.max((HEADROOM * this.ms) / timeoutMs, MIN_REMAINING_SHARE);
    return timeoutMs * Math.min(share, MAX_REMAINING_SHARE);
  }
}
