// Background tasks retry by themselves, so only one that keeps failing deserves a warning. It may
// fail many times per second, so all tasks report their failures here, where warnings are limited.
import type { Logger } from "../options.ts";

const TASKS = [
  "anti-entropy",
  "rebalancing",
  "garbage-collection",
  "recovery",
  "scrub",
  "compaction",
  "log-readiness",
  "mark-established",
  "publish-disk-space",
  "record-presence",
] as const;

/** A task is considered to keep failing after this many failures, over at least this long. */
const MIN_FAILURES = 3;
const MIN_FAILING_MS = 5_000;

const WARNING_INTERVAL_MS = 60_000;

/** Not every task reports its successes, so a streak also ends after this long without failure. */
const STREAK_TIMEOUT_MS = 900_000;

export type TaskName = (typeof TASKS)[number];

/** The peer that a task works with. Success with one peer does not excuse failure with another. */
interface TaskPeer {
  id: string;
  address: string;
}

/** The consecutive failures of one task. */
interface Streak {
  count: number;
  readonly firstAt: number;
  lastAt: number;
}

/** Counts the failures of background tasks, and warns once a minute about each that persists. */
export class BackgroundFailures {
  readonly #logger: Logger;
  readonly #now: () => number;
  readonly #totals = new Map<TaskName, number>(TASKS.map((task) => [task, 0]));
  readonly #streaks = new Map<string, Streak>();
  readonly #lastWarnedAt = new Map<TaskName, number>();

  /** @param now a monotonic clock, in milliseconds */
  constructor(logger: Logger, now = () => performance.now()) {
    this.#logger = logger;
    this.#now = now;
  }

  /** How often each task has failed since the node started. */
  get totals(): ReadonlyMap<TaskName, number> {
    return this.#totals;
  }

  recordSuccess(task: TaskName, { peer }: { peer?: TaskPeer } = {}): void {
    this.#streaks.delete(streakKey(task, peer));
  }

  recordFailure(task: TaskName, error: unknown, { peer }: { peer?: TaskPeer } = {}): void {
    this.#totals.set(task, (this.#totals.get(task) ?? 0) + 1);
    const { count, firstAt, lastAt } = this.#extendStreak(streakKey(task, peer));
    const fields = { err: error, task, address: peer?.address, failures: count };

    const keepsFailing = count >= MIN_FAILURES && lastAt - firstAt >= MIN_FAILING_MS;
    const isWarningDue =
      lastAt - (this.#lastWarnedAt.get(task) ?? -Infinity) >= WARNING_INTERVAL_MS;
    if (!keepsFailing || !isWarningDue) {
      this.#logger.debug(fields, `${task} failed`);
      return;
    }

    this.#lastWarnedAt.set(task, lastAt);
    const subject = peer === undefined ? task : `${task} with ${peer.address}`;
    this.#logger.warn(fields, `${subject} keeps failing: ${describeError(error)}`);
  }

  #extendStreak(key: string): Streak {
    const now = this.#now();
    for (const [otherKey, { lastAt }] of this.#streaks) {
      if (now - lastAt > STREAK_TIMEOUT_MS) {
        this.#streaks.delete(otherKey);
      }
    }

    const streak = this.#streaks.get(key) ?? { count: 0, firstAt: now, lastAt: now };
    streak.count++;
    streak.lastAt = now;
    this.#streaks.set(key, streak);
    return streak;
  }
}

function streakKey(task: TaskName, peer: TaskPeer | undefined): string {
  return peer === undefined ? task : `${task}/${peer.id}`;
}

/** Returns an error's message, followed by that of its cause if that adds anything. */
function describeError(error: unknown): string {
  if (!(error instanceof Error)) {
    return String(error);
  }

  const { message, cause } = error;
  const hasDetail = cause instanceof Error && !message.includes(cause.message);
  return hasDetail ? `${message}: ${cause.message}` : message;
}
