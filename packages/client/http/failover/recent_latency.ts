// What a client knows of the load on its cluster.
//
// One slow answer shows little, because it may be due to its key. The latency of the nodes is
// therefore that of the fastest recent answer, unless the nodes keep refusing calls.
import { performance } from "@dnd/async";
import type { TimeLimit } from "../time_limit.ts";

const SAMPLE_COUNT = 4;

/** The cluster counts as overloaded after this many refusals within this time. */
const OVERLOAD_REFUSALS = 3;
const OVERLOAD_MEMORY_MS = 5_000;

/** A refusal that takes this long shows an overload by itself. */
const SLOW_REFUSAL_MS = 500;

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
  #probeMs = 0;

  get isOverloaded(): boolean {
    const since = this.#refusalTimes.at(-OVERLOAD_REFUSALS) ?? -Infinity;
    return performance.now() - since < OVERLOAD_MEMORY_MS;
  }

  /** Before the first answer, it assumes a busy cluster. */
  get ms(): number {
    const samples = this.#samplesMs.length > 0 ? this.#samplesMs : [250];
    const answerMs = this.isOverloaded ? Math.max(...samples) : Math.min(...samples);
    return Math.max(answerMs, this.#probeMs);
  }

  /**
   * Call this when a probe has ended or timed out. If no call was answered meanwhile, none is
   * faster than the probe, and the next probe must not give up as early.
   */
  recordProbe(sentAt: number): void {
    if (sentAt > this.answeredAt) {
      this.#probeMs = performance.now() - sentAt;
    }
  }

  recordAnswer(latencyMs: number): void {
    this.answeredAt = performance.now();
    this.#probeMs = 0;
    this.#samplesMs = [...this.#samplesMs.slice(1 - SAMPLE_COUNT), latencyMs];
  }

  recordRefusal(latencyMs: number): void {
    const count = latencyMs > SLOW_REFUSAL_MS ? OVERLOAD_REFUSALS : 1;
    const times = Array<number>(count).fill(performance.now());
    this.#refusalTimes = [...this.#refusalTimes, ...times].slice(-OVERLOAD_REFUSALS);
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
