// One fault can fail thousands of operations per second, so all failures are reported here, where
// each cause is logged at most once a minute. A failed request is logged immediately. Background
// tasks retry by themselves, so only one that keeps failing deserves a warning.
import { DndError, isError } from "@dnd/api";
import { performance } from "@dnd/async";
import type { Refusal } from "@dnd/resp";
import type { Logger } from "../options.ts";
import { type Limit, LIMITS_BY_CODE, REMEDIES } from "./refusals.ts";

const TASKS = [
  "anti-entropy",
  "rebalancing",
  "garbage-collection",
  "scrub",
  "compaction",
  "recovery",
  "cache-load",
  "log-readiness",
  "found-cluster",
  "mark-established",
  "publish-disk-space",
  "record-events",
  "record-presence",
  "probe-disk",
  "check-file-descriptors",
] as const;

/** A task is considered to keep failing after this many failures, over at least this long. */
const MIN_FAILURES = 3;
const MIN_FAILING_MS = 5_000;

const LOG_INTERVAL_MS = 60_000;

/**
 * Causes are told apart by their messages, which may contain an address or a size. Without this
 * limit, one fault could appear as any number of causes, and flood the log.
 */
const MAX_CAUSES_PER_INTERVAL = 3;

/** Guards against a cycle of causes. */
const MAX_CAUSE_DEPTH = 8;

/** The codes of bugs and of I/O errors. Others, such as a missed quorum, are only warnings. */
const ERROR_LEVEL_CODES = [undefined, "internal", "storage-failed", "corrupted"];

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

/** What has been logged about one kind of failure since `startedAt`. */
interface LogInterval {
  startedAt: number;
  causes: Set<string>;
  /** How many failures of this kind were not logged since the last one that was. */
  suppressed: number;
}

/** Logs the failures of a node with their causes, at a limited rate. */
export class FailureLog {
  readonly #logger: Logger;
  readonly #now: () => number;
  readonly #totals = new Map<TaskName, number>(TASKS.map((task) => [task, 0]));
  readonly #refusalTotals = new Map(Object.keys(REMEDIES).map((limit) => [limit as Limit, 0]));
  readonly #streaks = new Map<string, Streak>();
  readonly #intervals = new Map<string, LogInterval>();

  /** @param now a monotonic clock, in milliseconds */
  constructor(logger: Logger, now = () => performance.now()) {
    this.#logger = logger;
    this.#now = now;
  }

  /** How often each task has failed since the node started. */
  get totals(): ReadonlyMap<TaskName, number> {
    return this.#totals;
  }

  /** How many requests each limit has refused since the node started. */
  get refusalTotals(): ReadonlyMap<Limit, number> {
    return this.#refusalTotals;
  }

  /** Counts a refusal, and logs it with its remedy, unless its limit was logged recently. */
  recordRefusal({ limit, message }: Refusal): void {
    this.#refusalTotals.set(limit, (this.#refusalTotals.get(limit) ?? 0) + 1);
    const suppressed = this.#admit(`refusal/${limit}`, "");
    if (suppressed !== undefined) {
      this.#logger.warn({ limit, suppressed }, `refused a request: ${message}. ${REMEDIES[limit]}`);
    }
  }

  /** Records a refusal if a limit has caused the error. */
  recordIfRefusal({ code, message, cause }: Pick<DndError, "code" | "message" | "cause">): void {
    const limit =
      LIMITS_BY_CODE[cause instanceof DndError && code === "invalid-argument" ? cause.code : code];
    if (limit !== undefined) {
      this.recordRefusal({ limit, message });
    }
  }

  /**
   * Logs a failure, unless its cause was logged recently.
   *
   * @param operation what has failed, such as `request`. It must not vary with the input.
   */
  report(operation: string, error: unknown, fields: object = {}): void {
    const code = (error as { code?: string } | undefined)?.code;
    const messages = messagesOf(error);
    const causeWithoutKey = messages.at(-1)?.replace(/".*"/s, "") ?? "";
    const suppressed = this.#admit(`${operation}/${code}`, causeWithoutKey);

    if (suppressed !== undefined) {
      const level = ERROR_LEVEL_CODES.includes(code) ? "error" : "warn";
      const message = `${operation} failed: ${messages.join(": ")}`;
      // The message says all about an expected failure. Only the others need a stack trace.
      const details = level === "error" ? { err: error } : { code };
      this.#logger[level]({ ...fields, ...details, suppressed }, message);
    }
  }

  recordSuccess(task: TaskName, { peer }: { peer?: TaskPeer } = {}): void {
    this.#streaks.delete(streakKey(task, peer));
  }

  recordFailure(task: TaskName, error: unknown, { peer }: { peer?: TaskPeer } = {}): void {
    this.#totals.set(task, (this.#totals.get(task) ?? 0) + 1);
    const { count, firstAt, lastAt } = this.#extendStreak(streakKey(task, peer));
    const fields = { err: error, task, address: peer?.address, failures: count };

    const keepsFailing = count >= MIN_FAILURES && lastAt - firstAt >= MIN_FAILING_MS;
    if (!keepsFailing || this.#admit(task, "") === undefined) {
      this.#logger.debug(fields, `${task} failed`);
      return;
    }

    const subject = peer === undefined ? task : `${task} with ${peer.address}`;
    this.#logger.warn(fields, `${subject} keeps failing: ${messagesOf(error).join(": ")}`);
  }

  /** If a failure may be logged, returns how many of its kind were suppressed before it. */
  #admit(kind: string, cause: string): number | undefined {
    const now = this.#now();
    const interval = this.#intervals.getOrInsert(kind, {
      startedAt: now,
      causes: new Set(),
      suppressed: 0,
    });
    if (now - interval.startedAt >= LOG_INTERVAL_MS) {
      interval.startedAt = now;
      interval.causes.clear();
    }

    const { causes, suppressed } = interval;
    if (causes.has(cause) || causes.size >= MAX_CAUSES_PER_INTERVAL) {
      interval.suppressed++;
      return undefined;
    }
    causes.add(cause);
    interval.suppressed = 0;
    return suppressed;
  }

  #extendStreak(key: string): Streak {
    const now = this.#now();
    for (const [otherKey, { lastAt }] of this.#streaks) {
      if (now - lastAt > STREAK_TIMEOUT_MS) {
        this.#streaks.delete(otherKey);
      }
    }

    const streak = this.#streaks.getOrInsert(key, { count: 0, firstAt: now, lastAt: now });
    streak.count++;
    streak.lastAt = now;
    return streak;
  }
}

function streakKey(task: TaskName, peer: TaskPeer | undefined): string {
  return peer === undefined ? task : `${task}/${peer.id}`;
}

/** Returns the message of an error, followed by those of its causes that add anything. */
function messagesOf(error: unknown): string[] {
  if (!isError(error)) {
    return [String(error)];
  }

  const messages = [error.message];
  let { cause } = error;
  for (let depth = 0; isError(cause) && depth < MAX_CAUSE_DEPTH; depth++) {
    if (!messages.join().includes(cause.message)) {
      messages.push(cause.message);
    }
    cause = cause.cause;
  }
  return messages;
}
