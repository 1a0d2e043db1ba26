// Turns expired values into tombstones, and purges tombstones whose grace period has ended (see
// `model/tombstone.ts`). The GC rows are sorted by time, so a run reads only the keys that are due.
//
// A tombstone's GC row is dated to the end of its week, on a full hour. When the purge horizon
// advances, the collector visits only those full hours, and skips the expiries between them.
//
// A whole hour's tombstones become due at once, and nobody waits for their purge. It therefore runs
// beside expiry, throttled to a fixed rate.
//
// Both steps are irreversible, so they go by the confirmed time (see `model/clock.ts`).
//
// A standalone node confirms its own time, so it *keeps* the values that expired while it was down,
// until that is certain (`mayBeUnexpired`). They are hidden, and return if the clock is set back.
import { SLICE_ENTRIES, type Task, Throttle, type WorkContext } from "@dnd/async";
import type { EntryHeader } from "@dnd/protocol";
import type { Database, Row, RowRange } from "../database.ts";
import type { Clock } from "../model/clock.ts";
import { hasValue, tombstoneOf } from "../model/header.ts";
import {
  HOUR_MS,
  isBehindHorizon,
  isDueForGc,
  mayBeUnexpired,
  TOMBSTONE_GRACE_MS,
} from "../model/tombstone.ts";
import type { DigestTracker } from "./digest_tracker.ts";
import type { GroupCommit } from "./group_commit.ts";
import { dueTimeOf, gcRange, isMarkedAsTombstone, keyOfRow } from "./row_layout.ts";
import type { Decision, Mutation } from "./write_group.ts";

/**
 * For this long after a start or a clock jump, only tombstones behind the purge horizon are purged.
 * That gives anti-entropy time to deliver those whose grace period ended during the gap.
 */
const PURGE_DELAY_MS = HOUR_MS;

/** How overdue a tombstone must be for a map to purge it without waiting for `PURGE_DELAY_MS`. */
const OVERDUE_MS = 3 * TOMBSTONE_GRACE_MS;

/**
 * After a run without new commits, the collector checks whether any key is due within this time. If
 * none is, it skips its runs until then, so that an idle store does not read the disk.
 */
const LOOKAHEAD_MS = 10_000;

/** The time over which a large purge is spread while the node is serving requests. */
const PURGE_TIME_MS = 20 * 60_000;

/** Kept values are checked again whenever the clock's running time has grown by this factor. */
const RECHECK_BACKOFF = 4;

/** An expiry of fewer keys is routine, and is not shown as a task. */
const MIN_TASK_KEYS = 1_000;

export interface GarbageCollectorOptions extends WorkContext {
  database: Pick<Database, "scan" | "isFull">;
  writer: GroupCommit;
  clock: Clock;
  digestTracker: Pick<DigestTracker, "ready">;
  /** Aborts when the store closes. */
  signal: AbortSignal;
}

/** Removes expired values and old tombstones. Two runs of the same method must not overlap. */
export class GarbageCollector {
  readonly #options: GarbageCollectorOptions;
  /** The time up to which the last successful `expire` read the GC rows. */
  #collectedUpTo = 0;
  /** The full hour and the horizon of the latest purge, which may still be running. */
  #purgedHour = 0;
  #purgedHorizon = 0;
  /** Whether that purge has kept tombstones because no peer confirmed the clock at that moment. */
  #awaitsClockSupport = false;
  /** No GC row is due before this time. Valid only until the next commit. */
  #nothingDueBefore = 0;
  /** Whether there has been a commit since `expire` last began a scan. */
  #hasCommitted = true;
  #mustRestart = false;
  #purgesOverdue = false;
  #isShortLived = false;
  /** Whether values that may be unexpired are kept, as of the latest `expire`. */
  #mayKeepValues = true;
  /** When to check the kept values again. Undefined if there are none. */
  #recheckAt: number | undefined;

  constructor(options: GarbageCollectorOptions) {
    this.#options = options;
  }

  /** Makes the next `expire` scan the GC rows. Call it after every commit that changes a key. */
  recordCommit(): void {
    this.#hasCommitted = true;
  }

  /** Makes the next runs rescan all due GC rows. Call it if rows changed outside a commit. */
  restart(): void {
    this.#mustRestart = true;
    this.#purgedHour = 0;
    this.#purgedHorizon = 0;
  }

  /** Keeps no expired values, because this map may never run for long enough to discard them. */
  expectShortLife(): void {
    this.#isShortLived = true;
  }

  /** Makes later purges remove only long overdue tombstones, but without `PURGE_DELAY_MS`. */
  allowPurgeOfOverdue(): void {
    this.#purgesOverdue = true;
    this.#purgedHour = 0;
  }

  /** Turns the values that have expired by now into tombstones. */
  async expire(): Promise<void> {
    const { database, writer, clock } = this.#options;

    // On a full disk, expire values even though the time is in doubt. Clients cannot see expired
    // keys and so would not delete them, and the disk would stay full.
    const hasDoubt = !clock.isConfirmed || this.#recheckAt !== undefined;
    const mustFreeSpace = hasDoubt && (await database.isFull());
    const confirmedTime = clock.confirmed();
    const upTo = mustFreeSpace ? clock.earliest() : confirmedTime;

    this.#mayKeepValues = clock.isStandalone && !this.#isShortLived && !mustFreeSpace;
    const isRecheckDue =
      this.#recheckAt !== undefined && (upTo >= this.#recheckAt || !this.#mayKeepValues);
    if (this.#mustRestart || isRecheckDue) {
      this.#mustRestart = false;
      this.#recheckAt = undefined;
      this.#collectedUpTo = 0;
      this.#hasCommitted = true;
    }

    const isIdle = !this.#hasCommitted;
    const scanStart = this.#scanStart(upTo);
    if (isIdle && scanStart === this.#collectedUpTo && upTo < this.#nothingDueBefore) {
      return;
    }
    this.#hasCommitted = false;
    this.#nothingDueBefore = 0;

    // Wait for queued writes, whose values may have expired already. Otherwise this scan would miss
    // their GC rows, and the next scan would start beyond them.
    await writer.flush();

    const decide = (current: EntryHeader | undefined) => this.#decide(current, upTo, confirmedTime);
    await this.#expireRange(gcRange(scanStart, upTo), decide);
    this.#collectedUpTo = upTo;

    if (isIdle && (await this.#firstDueTime(upTo, upTo + LOOKAHEAD_MS)) === undefined) {
      this.#nothingDueBefore = upTo + LOOKAHEAD_MS;
    }
  }

  /** Purges the tombstones that are due by now, which can take many minutes. */
  async purge(): Promise<void> {
    const { writer, clock } = this.#options;
    const hour = Math.floor(clock.confirmed() / HOUR_MS) * HOUR_MS;
    // Ignore a horizon that is less than an hour old. Purging up to it would mark hours as finished
    // that still have tombstones to purge later.
    const isHorizonTooRecent = writer.purgeHorizon + HOUR_MS > clock.confirmed();
    const horizon = isHorizonTooRecent ? 0 : writer.purgeHorizon;
    const isRetryDue = this.#awaitsClockSupport && !clock.isUnsupported;
    if (hour === this.#purgedHour && horizon === this.#purgedHorizon && !isRetryDue) {
      return;
    }
    this.#awaitsClockSupport = false;

    const finishedHorizon = this.#purgedHorizon <= horizon ? this.#purgedHorizon : 0;
    this.#purgedHour = hour;
    this.#purgedHorizon = horizon;
    try {
      // Wait for the running commit, which may use an older horizon. It could otherwise store a
      // tombstone behind the new horizon after the scan has passed that row.
      await writer.flush();
      const finishedHour = Math.max(hour, finishedHorizon + TOMBSTONE_GRACE_MS);
      const behindHorizon = await this.#findFullHours(finishedHour, horizon + TOMBSTONE_GRACE_MS);
      const lastHour = this.#purgesOverdue ? hour - OVERDUE_MS : hour;
      await this.#purgeRanges([gcRange(0, lastHour), ...behindHorizon]);
    } catch (error) {
      this.#purgedHour = 0;
      this.#purgedHorizon = 0;
      throw error;
    }
  }

  /** Returns a range for each full hour in (`finishedHour`, `lastHour`] that may have GC rows. */
  async #findFullHours(finishedHour: number, lastHour: number): Promise<RowRange[]> {
    const ranges: RowRange[] = [];
    let hour = finishedHour;
    while (hour < lastHour) {
      const nextRowAt = (await this.#firstDueTime(hour + 1, lastHour)) ?? lastHour;
      // Advance by at least an hour. A corrupted row name can yield an earlier time, which could
      // make this loop endless, or NaN, which would end it early.
      hour = Math.ceil((nextRowAt > hour ? nextRowAt : hour + 1) / HOUR_MS) * HOUR_MS;
      ranges.push(gcRange(hour, hour));
    }
    return ranges;
  }

  /** Purges all ranges as one task, so that the rate and the progress cover the whole backlog. */
  async #purgeRanges(ranges: RowRange[]): Promise<void> {
    const { database, clock, pacer, tasks, digestTracker } = this.#options;
    const decide = (current: EntryHeader | undefined) =>
      this.#decide(current, clock.confirmed(), clock.confirmed());
    using task = tasks.start("expiry", 0);

    // Wait for any rebuild of the digests, because competing with it would delay the node's
    // readiness. The tracker reports a failed rebuild, so the error can be ignored here.
    await digestTracker.ready.catch(() => undefined);
    const dueAt = clock.now();
    for (const range of ranges) {
      task.total += await this.#countRows(range, isMarkedAsTombstone, dueAt);
    }

    const throttle = new Throttle(pacer, {
      total: task.total,
      withinMs: PURGE_TIME_MS,
      isUrgent: () => database.isFull(),
    });
    for (const range of ranges) {
      for await (const page of database.scan(range)) {
        const rows = page.filter(isMarkedAsTombstone);
        for await (const { slice, overdueMs } of throttle.slicesOf(rows)) {
          await this.#commit(slice, decide, overdueMs, task);
        }
      }
    }
  }

  async #expireRange({ gte, lt }: RowRange, decide: Mutation["decide"]): Promise<void> {
    const { database, clock, tasks } = this.#options;
    let handledCount = 0;
    let task: Task | undefined;

    try {
      for await (const page of database.scan({ gte, lt })) {
        const rows = page.filter(mayBeValue);
        const first = rows[0]?.[0];
        if (first === undefined) {
          continue;
        }
        if (handledCount >= MIN_TASK_KEYS) {
          task ??= tasks.start(
            "expiry",
            await this.#countRows({ gte: first, lt }, mayBeValue, dueTimeOf(first)),
          );
        }

        handledCount += rows.length;
        while (rows.length > 0) {
          const overdueMs = clock.now() - dueTimeOf(first);
          await this.#commit(rows.splice(0, SLICE_ENTRIES), decide, overdueMs, task);
        }
      }
    } finally {
      task?.end();
    }
  }

  async #countRows(
    range: RowRange,
    isWanted: (row: Row) => boolean,
    dueAt: number,
  ): Promise<number> {
    const { database, clock } = this.#options;
    const pages = database.scan(range);
    for (let count = 0; ;) {
      const page = await this.#pace(() => pages.next(), clock.now() - dueAt);
      if (page.done === true) {
        return count;
      }
      count += page.value.filter(isWanted).length;
    }
  }

  async #commit(
    rows: Row[],
    decide: Mutation["decide"],
    overdueMs: number,
    task: Task | undefined,
  ): Promise<void> {
    const mutations = rows.map(([name]) => ({ key: keyOfRow(name), decide }));
    await this.#pace(() => this.#options.writer.applyAllOrThrow(mutations), overdueMs);
    task?.advance(rows.length);
  }

  /** Runs a slice through the pacer, or at once on a full disk, where writes need the space. */
  async #pace<T>(slice: () => Promise<T>, overdueMs: number): Promise<T> {
    const { database, pacer, signal } = this.#options;
    const priority = (await database.isFull()) ? "unpaced" : "paced";
    return pacer.run(slice, { priority, signal, overdueMs });
  }

  async #firstDueTime(fromMs: number, toMs: number): Promise<number | undefined> {
    const { gte, lt } = gcRange(fromMs, toMs);
    for await (const rows of this.#options.database.scan({ gte, lt, limit: 1, values: false })) {
      return rows[0] && dueTimeOf(rows[0][0]);
    }
    return undefined;
  }

  /**
   * Returns the time from which to read the GC rows. A run normally resumes where the previous one
   * ended. The first run of each hour starts from the beginning, to pick up any rows that
   * were skipped, and so does the first run after the clock has stepped back.
   */
  #scanStart(upTo: number): number {
    const startOfHour = upTo - (upTo % HOUR_MS);
    const canResume = startOfHour <= this.#collectedUpTo && this.#collectedUpTo <= upTo;
    return canResume ? this.#collectedUpTo : 0;
  }

  #decide(current: EntryHeader | undefined, upTo: number, confirmedTime: number): Decision {
    const { purgeHorizon } = this.#options.writer;
    // Check again that the key is due, because it may have been overwritten since the scan.
    if (current === undefined || !isDueForGc(current, upTo, purgeHorizon)) {
      return { action: "skip" };
    }
    if (hasValue(current)) {
      if (this.#mayKeepValues && mayBeUnexpired(current, this.#options.clock)) {
        const { settledAt = 0 } = this.#options.clock;
        this.#recheckAt = settledAt + RECHECK_BACKOFF * (confirmedTime - settledAt);
        return { action: "skip" };
      }
      if (isBehindHorizon(current, this.#purgedHorizon)) {
        // This value expired before the horizon, so its tombstone falls into an hour that has been
        // purged already. Make the next purge revisit those hours, or the tombstone would stay for
        // a week.
        this.#purgedHorizon = 0;
      }
      return { action: "put", entry: tombstoneOf(current) };
    }

    // Trust the elapsed time only if a peer confirms this node's clock, or there are no peers. An
    // isolated node with a fast clock could otherwise purge the only copy of a tombstone.
    const { settledAt = Infinity, isUnsupported } = this.#options.clock;
    const hadTimeToReplicate = !isUnsupported && confirmedTime - settledAt >= PURGE_DELAY_MS;
    const isOverdue = this.#purgesOverdue && isDueForGc(current, confirmedTime - OVERDUE_MS);
    const wasDelivered = isBehindHorizon(current, purgeHorizon) || hadTimeToReplicate || isOverdue;
    const mayPurge = isDueForGc(current, confirmedTime, purgeHorizon) && wasDelivered;
    this.#awaitsClockSupport ||= isUnsupported && !wasDelivered;
    return { action: mayPurge ? "purge" : "skip" };
  }
}

function mayBeValue(gcRow: Row): boolean {
  return !isMarkedAsTombstone(gcRow);
}
