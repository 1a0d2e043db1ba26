// Notices a disk that still completes its writes, but too slowly to be relied on. An atomic update
// needs several commits in a row, so at half a second each, a busy replica misses its deadlines.
//
// The verdict rests on the last few writes, so that one slow flush is not enough. A busy node must
// not be mistaken for a slow disk either: large writes get more time, and time in which the event
// loop was blocked does not count.
//
// An idle store has no writes to judge, so it needs *probes*: commits that change no key.
import { clearInterval, performance, setInterval } from "@dnd/async";

const SLOW_WRITE_MS = 500;

/** The assumed speed of a disk, 10 MB/s. A write that is slow only by its size is ignored. */
const BYTES_PER_MS = 10_000;

/** How many recent writes are judged. The disk is slow while most of them were slow. */
export const WINDOW_SIZE = 5;

/** A write is timed in ticks. One that a blocked event loop delays counts for at most two. */
const TICK_MS = 50;

/** How long after the last write a probe is due. */
const PROBE_DELAY_MS = {
  healthy: 15_000,
  /** Probe soon, because the next few writes may change the verdict. */
  undecided: 500,
  /** Probe less often, because a probe of a slow disk delays the writes that arrive meanwhile. */
  slow: 5_000,
};

export class SlowDiskDetector {
  /** Whether each recent write was slow, oldest first. */
  readonly #window = new Array<boolean>(WINDOW_SIZE).fill(false);
  #lastWriteAt = performance.now();

  get isSlow(): boolean {
    return this.#window.filter(Boolean).length > WINDOW_SIZE / 2;
  }

  /** Whether the latest write was slow, but too few others were for a verdict. */
  get isSuspect(): boolean {
    return this.#window.at(-1) === true && !this.isSlow;
  }

  get isProbeDue(): boolean {
    return performance.now() - this.#lastWriteAt >= this.#probeDelayMs;
  }

  get #probeDelayMs(): number {
    if (!this.#window.includes(true)) {
      return PROBE_DELAY_MS.healthy;
    }
    const isConfirmed = this.isSlow && this.#window.at(-1) === true;
    return isConfirmed ? PROBE_DELAY_MS.slow : PROBE_DELAY_MS.undecided;
  }

  /** Starts to time a write. Returns a function to call when the write has ended. */
  startWrite(bytes: number): () => void {
    let waitedMs = 0;
    let tickedAt = performance.now();
    const tick = () => {
      const now = performance.now();
      waitedMs += Math.min(now - tickedAt, 2 * TICK_MS);
      tickedAt = now;
    };
    const timer = setInterval(tick, TICK_MS).unref();

    return () => {
      clearInterval(timer);
      tick();
      this.#lastWriteAt = tickedAt;

      const isSlow = waitedMs >= SLOW_WRITE_MS;
      const isExplainedBySize = isSlow && waitedMs < SLOW_WRITE_MS + bytes / BYTES_PER_MS;
      if (!isExplainedBySize) {
        this.#window.shift();
        this.#window.push(isSlow);
      }
    };
  }
}
