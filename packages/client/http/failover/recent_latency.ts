// What a client knows of the load on its cluster.
//
// One slow answer shows little, because it may be due to its key. The latency of the nodes is
// therefore that of the fastest recent answer, unless the nodes keep refusing calls.
import { performance } from "@dnd/async";
import type { TimeLimit } from "../time_limit.ts";

const SAMPLE_COUNT = 4;

/** The cluster counts as overloaded for this long, after this many refusals within that time. */
const OVERLOAD_REFUSALS = 3;
const OVERLOAD_MEMORY_MS = 5_000;

/** A refusal that takes this long shows an overload by itself. */
const SLOW_REFUSAL_MS = 500;

/** A probe is remembered for this many times as long as it has taken. */
const PROBE_MEMORY_RATIO = 4;
const NO_PROBE = { ms: 0, expiresAt: -Infinity };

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
  #overloadedUntil = -Infinity;
  #probe = NO_PROBE;

  get isOverloaded(): boolean {
    return performance.now() < this.#overloadedUntil;
  }

  /** Before the first answer, it assumes a busy cluster. */
  get ms(): number {
    const samples = this.#samplesMs.length > 0 ? this.#samplesMs : [250];
    const answerMs = this.isOverloaded ? Math.max(...samples) : Math.min(...samples);
    return Math.max(answerMs, performance.now() < this.#probe.expiresAt ? this.#probe.ms : 0);
  }

  /**
   * Call this when a probe has ended or timed out. If no call was answered meanwhile, none is
   * faster than the probe, and the next probe must not give up as early.
   */
  recordProbe(sentAt: number): void {
    if (sentAt > this.answeredAt) {
      const ms = performance.now() - sentAt;
      this.#probe = { ms, expiresAt: performance.now() + PROBE_MEMORY_RATIO * ms };
    }
  }

  recordAnswer(latencyMs: number): void {
    this.answeredAt = performance.now();
    this.#probe = NO_PROBE;
    this.#samplesMs = [...this.#samplesMs.slice(1 - SAMPLE_COUNT), latencyMs];
  }

  recordRefusal(latencyMs: number): void {
    const now = performance.now();
    this.#refusalTimes = [...this.#refusalTimes.slice(1 - OVERLOAD_REFUSALS), now];
    const since = this.#refusalTimes.at(-OVERLOAD_REFUSALS) ?? -Infinity;
    if (now - since < OVERLOAD_MEMORY_MS || latencyMs > SLOW_REFUSAL_MS) {
      this.#overloadedUntil = now + OVERLOAD_MEMORY_MS;
    }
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
