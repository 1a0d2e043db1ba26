// Background work yields to requests (Dynamo, section 6.5).
//
// Long work proceeds in *slices*, and asks the node's pacer for each. All tasks together get a
// *share* of the time, in turns: after a slice, the next one waits in proportion to its duration.
// The share adapts as TCP's congestion window does. It is halved while requests are slow, and
// otherwise grows by a step.
//
// Only this node's own waiting makes a request slow. Its whole latency would include distant or
// hung peers, which doing less here cannot help. The pacer therefore measures for how much of the
// time a new request would have waited too long for the event loop or the store.
import type { TaskList } from "./task_list.ts";
import { clearTimeout, performance, setTimeout } from "./timers.ts";

/**
 * How a piece of work shares a node's time.
 *
 * - `client`: a request, or an RPC on its behalf. It runs at once, and counts as the load to which
 *   long work yields.
 * - `unpaced`: runs at once, and does not count. Either it cannot wait, like a purge on a full
 *   disk, or its coordinator has already waited, like the writes of an import.
 * - `paced`: a slice of long work, which waits up to 2 s for its turn.
 * - `housekeeping`: local work that nobody waits for, like a routine scrub. It gets the smallest
 *   share, because its loop also observes {@linkcode Pacer.pauseAfterHousekeeping}.
 */
export type Priority = "client" | "unpaced" | "paced" | "housekeeping";

/** Where long work asks for time, and shows its progress. All parts of a node share one. */
export interface WorkContext {
  readonly pacer: Pacer;
  readonly tasks: TaskList;
}

/** About how long a slice should take, in milliseconds. */
export const SLICE_MS = 10;

/** About how many entries a slice can look up or store. */
export const SLICE_ENTRIES = 150;

/** The smallest fraction of the time that long work gets. */
export const MIN_SHARE = 0.1;

const WINDOW_MS = 500;
const SLOW_WAIT_MS = 50;
const MAX_SLOW_FRACTION = 0.1;
const SHARE_STEP = 0.05;

/**
 * A slice that takes longer has mostly waited, behind requests or other programs. If that time were
 * charged too, long work would almost stop on a busy machine. The price is that a slice which
 * really works for longer, as on a cold disk, gets more than its share.
 */
const MAX_CHARGED_MS = 1.5 * SLICE_MS;

/** The longest wait for a turn. It keeps a slice that hangs from stopping all the others. */
export const MAX_PACER_WAIT_MS = 2_000;

/** The longest wait of overdue work is halved whenever the work falls this much further behind. */
const OVERDUE_HALF_LIFE_MS = 20_000;

/** The options of {@linkcode Pacer.run}. */
export interface SliceOptions {
  /** Default: `paced`. */
  priority?: Priority | undefined;
  /** Ends the wait, and rejects with the signal's reason. */
  signal?: AbortSignal | undefined;
  /** The age of the backlog, if the work should wait less as it falls behind. Default: 0. */
  overdueMs?: number;
}

/**
 * Shares a node's time between requests and long work.
 *
 * @example
 * ```ts
 * import { Pacer } from "@dnd/async";
 *
 * const pacer = new Pacer();
 * for (const page of ["first", "second"]) {
 *   await pacer.run(async () => console.log(page));
 * }
 * ```
 */
export class Pacer {
  /** Each function starts a waiting slice. The oldest comes first. */
  readonly #queue = new Set<() => void>();
  #share = 1;
  #window = { startedAt: performance.now(), slowMs: 0, hasSlices: false };
  #lastRequestAt = -Infinity;
  #slowUntil = 0;
  #isProbing = false;
  /** The slice that has the turn, until the pause after it has ended. */
  #turn: object | undefined;

  /** The fraction of the time that long work may take, from 0.1 to 1. */
  get share(): number {
    this.#adjustIfDue();
    return this.#share;
  }

  /** Whether there has been no request for half a second. */
  get isIdle(): boolean {
    return performance.now() - this.#lastRequestAt >= WINDOW_MS;
  }

  /** Records a request of a client, or of a peer on its behalf. Without any, nothing is paced. */
  recordRequest(): void {
    this.#adjustIfDue();
    this.#lastRequestAt = performance.now();

    if (!this.#isProbing && (this.#window.hasSlices || this.#share < 1)) {
      this.#isProbing = true;
      const dueAt = performance.now() + SLICE_MS;
      setTimeout(() => {
        this.#isProbing = false;
        this.recordWait(dueAt);
      }, SLICE_MS);
    }
  }

  /** Records that a queue which requests use has made an item wait since a `performance.now()`. */
  recordWait(startedAt: number): void {
    const slowUntil = performance.now() - SLOW_WAIT_MS;
    const slowMs = slowUntil - Math.max(startedAt, this.#slowUntil);
    if (slowMs > 0) {
      this.#window.slowMs += slowMs;
      this.#slowUntil = slowUntil;
    }
  }

  /**
   * Runs one slice in its turn, which comes within 2 s. A slice should wait neither for a client
   * nor for another slice, on any node.
   */
  async run<T>(slice: () => Promise<T>, options: SliceOptions = {}): Promise<T> {
    const { priority, signal } = options;
    signal?.throwIfAborted();
    if (priority === "client") {
      this.recordRequest();
      return slice();
    }

    const isPaced = this.share < 1 && priority !== "unpaced";
    this.#window.hasSlices = true;
    if (!isPaced) {
      return slice();
    }

    const turn = {};
    await this.#take(turn, options);
    const startedAt = performance.now();
    try {
      return await slice();
    } finally {
      const chargedMs = Math.min(performance.now() - startedAt, MAX_CHARGED_MS);
      setTimeout(() => this.#pass(turn), chargedMs * (1 / this.share - 1)).unref();
    }
  }

  /** Returns the pause in milliseconds after a step of housekeeping: 0 without requests. */
  pauseAfterHousekeeping(durationMs: number): number {
    return this.isIdle ? 0 : durationMs * (1 / MIN_SHARE - 1);
  }

  async #take(turn: object, { signal, overdueMs = 0 }: SliceOptions): Promise<void> {
    if (this.#turn === undefined) {
      this.#turn = turn;
      return;
    }

    await new Promise<void>((resolve, reject) => {
      const leaveQueue = () => {
        this.#queue.delete(start);
        clearTimeout(timer);
        signal?.removeEventListener("abort", abort);
      };
      const abort = () => {
        leaveQueue();
        reject(signal?.reason as Error);
      };
      const start = () => {
        // Overdue work runs beside the turns. If it took them, it would starve the other tasks.
        if (this.#turn === undefined || overdueMs <= 0) {
          this.#turn = turn;
        }
        leaveQueue();
        resolve();
      };

      const halvings = Math.max(overdueMs, 0) / OVERDUE_HALF_LIFE_MS;
      const timer = setTimeout(start, MAX_PACER_WAIT_MS / 2 ** halvings);
      signal?.addEventListener("abort", abort);
      this.#queue.add(start);
    });
  }

  #pass(turn: object): void {
    if (this.#turn === turn) {
      this.#turn = undefined;
      const [startNext] = this.#queue;
      startNext?.();
    }
  }

  #adjustIfDue(): void {
    const { startedAt, slowMs } = this.#window;
    const now = performance.now();
    if (now - startedAt < WINDOW_MS) {
      return;
    }

    if (this.#lastRequestAt < startedAt) {
      this.#share = 1;
    } else if (slowMs > MAX_SLOW_FRACTION * (now - startedAt)) {
      this.#share = Math.max(this.#share / 2, MIN_SHARE);
    } else {
      this.#share = Math.min(this.#share + SHARE_STEP, 1);
    }
    this.#window = { startedAt: now, slowMs: 0, hasSlices: false };
  }
}
