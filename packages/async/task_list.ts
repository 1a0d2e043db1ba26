import type { TaskProgress } from "@dnd/api";
import { performance } from "./timers.ts";

/** Shorter work is routine, and would only make a display flicker. */
const MIN_REPORTED_AGE_MS = 2_000;

/** The pacer changes the rate, so an estimate uses only the last one or two of these periods. */
const RATE_WINDOW_MS = 60_000;

/** The progress of one piece of long work, in a unit that depends on its kind. */
export interface Task extends Disposable {
  readonly kind: string;
  /** Never decreases. */
  readonly done: number;
  /** May be an estimate, which the owner can revise. */
  total: number;
  /** A `performance.now()`. */
  readonly startedAt: number;
  /** The `performance.now()` at which `done` has last grown, or else the start. */
  readonly advancedAt: number;
  /** Why the work has last failed. The next advance clears it. */
  error: Error | undefined;
  advance(count: number): void;
  /** Removes the task from its list. Disposing of the task does the same. */
  end(): void;
}

/** The long work that a node is doing. */
export class TaskList {
  readonly #groups = new Map<string, TaskGroup>();

  get running(): Task[] {
    return [...this.#groups.values()].flatMap(({ tasks }) => [...tasks]);
  }

  /** One item for each kind of work that has been running for at least two seconds. */
  get progress(): TaskProgress[] {
    return [...this.#groups]
      .filter(([, { startedAt }]) => performance.now() - startedAt >= MIN_REPORTED_AGE_MS)
      .map(([kind, { progress }]) => ({ kind, ...progress }));
  }

  /** Whether work of another kind is approaching a known end. */
  isAnyAdvancing({ except }: { except: readonly string[] }): boolean {
    return this.progress.some(({ kind, etaMs }) => !except.includes(kind) && etaMs !== undefined);
  }

  /**
   * Adds a task, which the caller must end. It has no estimate while it has not advanced within
   * `rateWindowMs`. Default: one minute.
   */
  start(kind: string, total: number, options: { rateWindowMs?: number } = {}): Task {
    const group = this.#groups.getOrInsertComputed(
      kind,
      () => new TaskGroup(options.rateWindowMs ?? RATE_WINDOW_MS),
    );

    const startedAt = performance.now();
    const task = {
      kind,
      done: 0,
      total,
      startedAt,
      advancedAt: startedAt,
      error: undefined,
      advance(count: number): void {
        if (count > 0) {
          task.done += count;
          task.advancedAt = performance.now();
          task.error = undefined;
          group.advance(count);
        }
      },
      end: (): void => {
        if (group.tasks.delete(task) && group.tasks.size === 0) {
          this.#groups.delete(kind);
        }
      },
      [Symbol.dispose]: (): void => task.end(),
    };
    group.tasks.add(task);
    return task;
  }
}

/** Overlapping tasks of one kind. Those that have ended still count, or the sum would decrease. */
class TaskGroup {
  readonly tasks = new Set<Task>();
  readonly startedAt = performance.now();
  readonly #windowMs: number;
  #latest = { at: -Infinity, done: 0 };
  /** The advance from which the rate is measured. */
  #baseline = this.#latest;
  #nextBaseline = this.#latest;

  constructor(windowMs: number) {
    this.#windowMs = windowMs;
  }

  get progress(): Omit<TaskProgress, "kind"> {
    let remaining = 0;
    for (const { done, total } of this.tasks) {
      remaining += Number.isFinite(total) ? Math.max(total - done, 0) : 0;
    }

    const now = performance.now();
    const { at, done } = this.#latest;
    const counts = { done: Math.round(done), total: Math.round(done + remaining) };
    const recentlyDone = done - this.#baseline.done;
    if (remaining === 0 || recentlyDone === 0 || now - at > this.#windowMs) {
      return counts;
    }
    return { ...counts, etaMs: Math.ceil((remaining * (now - this.#baseline.at)) / recentlyDone) };
  }

  advance(count: number): void {
    const latest = { at: performance.now(), done: this.#latest.done + count };
    if (latest.at - this.#latest.at > this.#windowMs) {
      // A wait, such as that of a handoff for a copy, says nothing about the rate after it.
      this.#baseline = latest;
      this.#nextBaseline = latest;
    } else if (latest.at - this.#nextBaseline.at >= this.#windowMs) {
      this.#baseline = this.#nextBaseline;
      this.#nextBaseline = latest;
    }
    this.#latest = latest;
  }
}
