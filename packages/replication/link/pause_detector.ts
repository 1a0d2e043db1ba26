// Notices when the event loop has stood still: after SIGSTOP, in a frozen container or a paused
// virtual machine, or during a long garbage collection.
import { clearInterval, clearTimeout, performance, setInterval, setTimeout } from "@dnd/async";

/** A client may give up on a node after this long, and send its request elsewhere. */
export const MIN_PAUSE_MS = 750;

const CHECK_INTERVAL_MS = 200;
const DRAIN_CHECK_INTERVAL_MS = 5;

/** If the checks are further apart, the event loop is too busy to tell whether a peer is silent. */
const MAX_CHECK_GAP_MS = 500;

/**
 * A busy node is never idle, so it assumes that it has read its sockets this long after a pause.
 * That holds for a short pause too, since a process that lacks CPU time reads even a few slowly.
 */
const MAX_DRAIN_MS = 5_000;

/** How long the peers have to reach a node that has started or resumed. */
const RECONNECT_MS = 2_000;

/** A request that is older than all of these is judged by the oldest. */
const MAX_PAUSES = 16;

/** The times are those of the monotonic clock. */
interface Pause {
  /** When the process was last known to be running. */
  startedAt: number;
  /** When the requests that were sent during the pause had been read from the sockets. */
  drainedAt: number;
}

export interface PauseOptions {
  /**
   * Returns how long the event loop has waited for I/O in total, in milliseconds. Once that rises
   * after a pause, no request is left in the sockets. Default: that is assumed after 5 s.
   */
  idleTimeMs?: (() => number) | undefined;
}

export class PauseDetector {
  readonly #idleTimeMs: () => number;
  readonly #listeners: ((durationMs: number) => void)[] = [];
  #pauses: Pause[] = [];
  /** Undefined while the detector is stopped, when it cannot tell a pause from idleness. */
  #runningAt: number | undefined;
  #checkedAt = Infinity;
  #laggedAt = -Infinity;
  #resumedAt = -Infinity;
  #timer: NodeJS.Timeout | undefined;
  #drainTimer: NodeJS.Timeout | undefined;

  constructor({ idleTimeMs = () => 0 }: PauseOptions = {}) {
    this.#idleTimeMs = idleTimeMs;
  }

  /** Whether this node has started or resumed so recently that its peers may not know it yet. */
  get isReconnecting(): boolean {
    this.recordProgress();
    return performance.now() - this.#resumedAt < RECONNECT_MS;
  }

  start(): void {
    this.recordStart();
    this.#runningAt = performance.now();
    this.#checkedAt = this.#runningAt;
    this.#timer = setInterval(() => {
      const now = performance.now();
      this.#laggedAt = now - this.#checkedAt > MAX_CHECK_GAP_MS ? now : this.#laggedAt;
      this.#checkedAt = now;
      this.recordProgress();
    }, CHECK_INTERVAL_MS).unref();
  }

  stop(): void {
    this.#runningAt = undefined;
    clearInterval(this.#timer);
    clearTimeout(this.#drainTimer);
  }

  /** Notes that this node begins to look for its peers. */
  recordStart(): void {
    this.#resumedAt = performance.now();
  }

  onResume(listener: (durationMs: number) => void): void {
    this.#listeners.push(listener);
  }

  /**
   * Notes that the process is running. Call it for each request too: after a pause, the sockets may
   * be read before the timer fires, and an overloaded node delays its timers without pausing.
   */
  recordProgress(): void {
    const startedAt = this.#runningAt;
    if (startedAt === undefined) {
      return;
    }
    const now = performance.now();
    this.#runningAt = now;
    if (now - startedAt < MIN_PAUSE_MS) {
      return;
    }

    this.#resumedAt = now;
    // A backlog that was still in the sockets when this pause began dates from the previous one.
    const previous = this.#pauses.at(-1);
    const isContinued = previous !== undefined && previous.drainedAt > startedAt;
    const pause = isContinued ? previous : { startedAt, drainedAt: 0 };
    pause.drainedAt = now + MAX_DRAIN_MS;
    if (!isContinued) {
      this.#pauses = [...this.#pauses.slice(1 - MAX_PAUSES), pause];
    }
    this.#awaitIdle(pause, this.#idleTimeMs());
    this.#listeners.forEach((listener) => listener(now - startedAt));
  }

  /** Returns the start of the first pause that a request may have sat through, if any. */
  pausedSince(receivedAt: number): number | undefined {
    this.recordProgress();
    return this.#pauses.find(({ drainedAt }) => receivedAt <= drainedAt)?.startedAt;
  }

  /** Whether the event loop has been far behind since a time, with or without a pause. */
  hasLaggedSince(time: number): boolean {
    return this.#laggedAt >= time || performance.now() - this.#checkedAt > MAX_CHECK_GAP_MS;
  }

  #awaitIdle(pause: Pause, idleTimeMs: number): void {
    const check = () => {
      // Idle time does not count if it was spent in a further pause, which replaces this timer.
      this.recordProgress();
      const now = performance.now();
      if (this.#drainTimer !== timer || now >= pause.drainedAt) {
        return;
      }
      if (this.#idleTimeMs() > idleTimeMs) {
        pause.drainedAt = now;
      } else {
        this.#awaitIdle(pause, idleTimeMs);
      }
    };
    const timer = setTimeout(check, DRAIN_CHECK_INTERVAL_MS).unref();
    clearTimeout(this.#drainTimer);
    this.#drainTimer = timer;
  }
}
