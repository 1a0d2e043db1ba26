// Turns expired values into tombstones, and purges tombstones whose grace period has ended (see
// `model/tombstone.ts`). The GC rows are sorted by time, so a run reads only the keys that are due.
//
// A tombstone's GC row is dated to the end of its week, on a full hour. When the purge horizon
// advances, the collector visits only those full hours, and skips the expiries between them.
//
// Both steps are irreversible, so they go by the confirmed time (see `model/clock.ts`).
import { SLICE_ENTRIES, type Task, type WorkContext } from "@dnd/async";
import type { EntryHeader } from "@dnd/protocol";
import type { Database, Row, RowRange } from "../database.ts";
import type { Clock } from "../model/clock.ts";
import { hasValue, tombstoneOf } from "../model/header.ts";
import { HOUR_MS, isBehindHorizon, isDueForGc, TOMBSTONE_GRACE_MS } from "../model/tombstone.ts";
import type { GroupCommit } from "./group_commit.ts";
import { dueTimeOf, gcRange, keyOfRow } from "./row_layout.ts";
import type { Decision, Mutation } from "./write_group.ts";

/**
 * This soon after a start or a jump in time, only the horizon purges tombstones. If a grace period
 * has ended in the gap, anti-entropy still gets a chance to deliver that tombstone.
 */
const PURGE_DELAY_MS = HOUR_MS;

/**
 * After a run without new commits, the collector checks whether any key is due within this time. If
 * none is, it skips its runs until then, so that an idle store does not read the disk.
 */
const LOOKAHEAD_MS = 10_000;

/** The purge of an hour's tombstones yields to clients for this long, and then speeds up. */
const PURGE_TIME_MS = 5 * 60_000;

/** A run with fewer keys is routine, and is not shown as a task. */
const MIN_TASK_KEYS = 1_000;

export interface GarbageCollectorOptions extends WorkContext {
  database: Pick<Database, "scan" | "isFull">;
  writer: GroupCommit;
  clock: Clock;
  /** Aborts when the store closes. */
  signal: AbortSignal;
}

/** Removes expired values and old tombstones. Runs must not overlap. */
export class GarbageCollector {
  readonly #options: GarbageCollectorOptions;
  /** The time up to which the last successful run read the GC rows. */
  #collectedUpTo = 0;
  /** The horizon up to which all tombstones have been purged. */
  #purgedHorizon = 0;
  /** Unless there has been a commit, no GC row is due before this time. */
  #nothingDueBefore = 0;
  /** Whether there has been a commit since the last run that read the GC rows began. */
  #hasCommitted = true;

  constructor(options: GarbageCollectorOptions) {
    this.#options = options;
  }

  /** Must be called after every commit, which may have added a key that is due at once. */
  recordCommit(): void {
    this.#hasCommitted = true;
  }

  /** Handles every key that is due by now. */
  async run(): Promise<void> {
    await this.#collectByTime();
    await this.#purgeToHorizon();
  }

  async #collectByTime(): Promise<void> {
    const { database, writer, clock } = this.#options;

    // Expired values are normally kept until the time is confirmed. On a full disk that would block
    // writes, because the expired keys are hidden and no client could delete them to make room.
    const mustFreeSpace = !clock.isConfirmed && (await database.isFull());
    const confirmedTime = clock.confirmed();
    const upTo = mustFreeSpace ? clock.earliest() : confirmedTime;

    const isIdle = !this.#hasCommitted;
    const scanStart = this.#scanStart(upTo);
    if (isIdle && scanStart === this.#collectedUpTo && upTo < this.#nothingDueBefore) {
      return;
    }
    this.#hasCommitted = false;
    this.#nothingDueBefore = 0;

    // A write that is still in flight may already have expired. Without the flush, the scan would
    // miss its GC row and the next run would start after it.
    await writer.flush();

    const decide = (current: EntryHeader | undefined) => this.#decide(current, upTo, confirmedTime);
    await this.#collect(gcRange(scanStart, upTo), decide);
    this.#collectedUpTo = upTo;

    if (isIdle && (await this.#firstDueTime(upTo, upTo + LOOKAHEAD_MS)) === undefined) {
      this.#nothingDueBefore = upTo + LOOKAHEAD_MS;
    }
  }

  async #purgeToHorizon(): Promise<void> {
    const { writer, clock } = this.#options;
    const { purgeHorizon } = writer;
    const now = clock.confirmed();
    if (purgeHorizon === 0 || purgeHorizon + HOUR_MS > now) {
      // While no horizon is in force, commits store tombstones from the hours that were finished.
      this.#purgedHorizon = 0;
      return;
    }
    if (purgeHorizon === this.#purgedHorizon) {
      return;
    }

    // Later commits store no tombstone behind this horizon, but a running one may.
    await writer.flush();
    const decide = (current: EntryHeader | undefined) => this.#decide(current, now, now);
    // These rows are those of the tombstones that were left because of `PURGE_DELAY_MS`.
    await this.#collect(gcRange(0, now), decide);

    const lastHour = purgeHorizon + TOMBSTONE_GRACE_MS;
    const canResume = this.#purgedHorizon < purgeHorizon;
    let hour = Math.max(now, canResume ? this.#purgedHorizon + TOMBSTONE_GRACE_MS : 0);
    while (hour < lastHour) {
      const nextRowAt = (await this.#firstDueTime(hour + 1, lastHour)) ?? lastHour;
      // A corrupted row name can yield any time, or none.
      hour = Math.ceil((nextRowAt > hour ? nextRowAt : hour + 1) / HOUR_MS) * HOUR_MS;
      await this.#collect(gcRange(hour, hour), decide, now + PURGE_TIME_MS);
    }
    this.#purgedHorizon = purgeHorizon;
  }

  /** @param overdueAt when the work becomes urgent. Default: the time in the name of each row. */
  async #collect(
    { gte, lt }: RowRange,
    decide: Mutation["decide"],
    overdueAt?: number,
  ): Promise<void> {
    const { database, writer, tasks } = this.#options;
    let handledCount = 0;
    let task: Task | undefined;

    try {
      for await (const page of database.scan({ gte, lt, values: false })) {
        const [oldestName] = page[0] as Row;
        const dueAt = overdueAt ?? dueTimeOf(oldestName);
        if (handledCount >= MIN_TASK_KEYS) {
          task ??= tasks.start("expiry", await this.#countRows({ gte: oldestName, lt }, dueAt));
        }

        const mutations = page.map(([name]) => ({ key: keyOfRow(name), decide }));
        while (mutations.length > 0) {
          const slice = mutations.splice(0, SLICE_ENTRIES);
          await this.#pace(() => writer.applyAllOrThrow(slice), dueAt);
          task?.advance(slice.length);
        }
        handledCount += page.length;
      }
    } finally {
      task?.end();
    }
  }

  async #countRows({ gte, lt }: RowRange, dueAt: number): Promise<number> {
    const pages = this.#options.database.scan({ gte, lt, values: false });
    for (let count = 0; ;) {
      const page = await this.#pace(() => pages.next(), dueAt);
      if (page.done === true) {
        return count;
      }
      count += page.value.length;
    }
  }

  /** Expiry must keep up with the writes, and on a full disk the writes are waiting for it. */
  async #pace<T>(slice: () => Promise<T>, dueAt: number): Promise<T> {
    const { database, clock, pacer, signal } = this.#options;
    const priority = (await database.isFull()) ? "unpaced" : "paced";
    return pacer.run(slice, { priority, signal, overdueMs: clock.now() - dueAt });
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
   * ended. The first run of each hour starts from the beginning, to pick up the tombstones that
   * were skipped, and so does the first run after the clock has stepped back.
   */
  #scanStart(upTo: number): number {
    const startOfHour = upTo - (upTo % HOUR_MS);
    const canResume = startOfHour <= this.#collectedUpTo && this.#collectedUpTo <= upTo;
    return canResume ? this.#collectedUpTo : 0;
  }

  #decide(current: EntryHeader | undefined, upTo: number, confirmedTime: number): Decision {
    const { purgeHorizon } = this.#options.writer;
    // The key may have been overwritten since its GC row was read.
    if (current === undefined || !isDueForGc(current, upTo, purgeHorizon)) {
      return { action: "skip" };
    }
    if (hasValue(current)) {
      if (isBehindHorizon(current, this.#purgedHorizon)) {
        // The value has arrived long after its expiry, and leaves a tombstone in a finished hour.
        this.#purgedHorizon = 0;
      }
      return { action: "put", entry: tombstoneOf(current) };
    }

    const { settledAt = Infinity } = this.#options.clock;
    const wasDelivered =
      isBehindHorizon(current, purgeHorizon) || confirmedTime - settledAt >= PURGE_DELAY_MS;
    const mayPurge = isDueForGc(current, confirmedTime, purgeHorizon) && wasDelivered;
    return { action: mayPurge ? "purge" : "skip" };
  }
}
