// What a client knows of the load on its cluster.
//
// One slow answer shows little, because it may be due to its key. The latency of the nodes is
// therefore that of the fastest recent answer, unless the nodes keep refusing calls.
import { performance } from "@dnd/async";
import type { TimeLimit } from "../time_limit.ts";

const SAMPLE_COUNT = 4;

/** The cluster counts as overloaded after this many refusals within this time. */
const OVERLOAD_REFUSALS = 3;
const OVERLOAD_MEMORY_MS = 10_000;

/** A call is sent only if it has this many times as long left as recent ones have taken. */
const HEADROOM = 2;

/** The bounds of that time, as shares of the call's timeout. */
export const MIN_REMAINING_SHARE = 0.2;
const MAX_REMAINING_SHARE = 0.7;

/** Times are by the monotonic clock. */
export class RecentLatency {
  answeredAt: number = -Infinity;
  #refusalTimes: number[] = [];
  #samplesMs: number[] = [];

  get isOverloaded(): boolean {
    const since = this.#refusalTimes.at(-OVERLOAD_REFUSALS) ?? -Infinity;
    return performance.now() - since < OVERLOAD_MEMORY_MS;
  }

  /** Before the first answer, it assumes a busy cluster. */
  get ms(): number {
    const samples = this.#samplesMs.length > 0 ? this.#samplesMs : [250];
    return this.isOverloaded ? Math.max(...samples) : Math.min(...samples);
  }

  recordAnswer(latencyMs: number): void {
    this.answeredAt = performance.now();
    this.#samplesMs = [...this.#samplesMs.slice(1 - SAMPLE_COUNT), latencyMs];
  }

  recordRefusal(): void {
    this.#refusalTimes = [...this.#refusalTimes.slice(1 - OVERLOAD_REFUSALS), performance.now()];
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
