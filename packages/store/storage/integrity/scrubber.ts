// Searches for corruption in keys that are never read. Anti-entropy cannot find it, because the
// digests in memory still match those of the other replicas. A daily scrub verifies every file and
// every row, and compares the values with the index (row_comparison.ts).
//
// A value that a wrong clock has expired too early is hidden from anti-entropy in the same way, as
// its tombstone has the same version. A scrub therefore also starts when the latest expiry of any
// tombstone turns out to lie in the future.
//
// A large store remembers its last scrub across restarts, and resumes one after a clean shutdown.
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type Priority, Semaphore, type WorkContext } from "@dnd/async";
import { bucketOf, type Entry, type EntryHeader } from "@dnd/protocol";
import { prependChecksum, verifyChecksum } from "../../checksum.ts";
import { type Database, type Row, successorOf } from "../../database.ts";
import { SCRUB_PROGRESS_FILE } from "../../directory/store_directory.ts";
import { AGREEMENT_MS, type Clock } from "../../model/clock.ts";
import { hasValue } from "../../model/header.ts";
import { isUnrecoverable } from "../../model/health.ts";
import { assertInvariant } from "../../model/invariant.ts";
import type { StorePosition } from "../../model/position.ts";
import { hasExpiredEarly, HOUR_MS, isClearlyAhead } from "../../model/tombstone.ts";
import type { GroupCommit } from "../group_commit.ts";
import type { KeyCounter } from "../key_counter.ts";
import { repairKey } from "./key_repair.ts";
import type { RecordReader } from "../record_reader.ts";
import { type DecodedRow, RowComparison, type SavedComparison } from "./row_comparison.ts";
import {
  decodeRow,
  decodeRows,
  indexRow,
  type KeyChange,
  keyOfRow,
  rowCountOf,
  VALUE_AND_INDEX_RANGE,
  valueRow,
} from "../row_layout.ts";
import type { Decision } from "../write_group.ts";

const SCRUB_INTERVAL_MS = 24 * HOUR_MS;

/** A store with fewer keys does not save its progress, because a new scrub takes only seconds. */
const MIN_LARGE_KEYS = 10_000;

/**
 * A scrub raises its priority once it has read this multiple of the expected rows. Otherwise it
 * might never finish while clients append ascending keys faster than it reads them.
 */
const MAX_GROWTH_FACTOR = 2;

/** A slice checks a part of a file or one page of rows, and leaves no iterator open. */
type Slices = AsyncGenerator<void>;

interface Progress {
  /** When the last scrub ended, in milliseconds since the Unix epoch. Absent if one is needed. */
  endedAt?: number | undefined;
  /** The latest expiry time of any tombstone. */
  latestExpiry: number;
}

interface SavedProgress extends Progress, StorePosition {
  comparison?: SavedComparison | undefined;
}

export interface ScrubberOptions extends WorkContext {
  reader: RecordReader;
  writer: GroupCommit;
  keyCounter: KeyCounter;
  clock: Clock;
  /** Aborts when the store closes. */
  signal: AbortSignal;
  /** Called during the commit that removes a key whose value was expired too early. */
  onEarlyExpiry: (key: string) => void;
}

/** Verifies every key, either at once or in short slices. */
export class Scrubber {
  readonly #database: Database;
  readonly #options: ScrubberOptions;
  #progress: Progress = { latestExpiry: 0 };
  #savedProgress: Progress = { latestExpiry: 0 };
  /** Runs the slices, and with them the saves, one at a time. */
  readonly #mutex = new Semaphore(1);
  /** The periodic scrub, while one is running. */
  #slices: Slices | undefined;
  #periodicComparison: RowComparison | undefined;
  #immediateComparison: RowComparison | undefined;
  #mustRestart = false;
  /** Set if reads may be wrong until the rows are checked, or if the scrub has fallen behind. */
  #areRowsUrgent = false;
  #hasUncheckedFiles = false;

  constructor(database: Database, options: ScrubberOptions) {
    this.#database = database;
    this.#options = options;
  }

  /**
   * The priority of the next slice. It is raised for the files that were not verified on opening,
   * but drops again for the rows, which would otherwise slow down anti-entropy after a restart.
   */
  get priority(): Priority {
    return this.#hasUncheckedFiles || this.#areRowsUrgent ? "paced" : "housekeeping";
  }

  /** Restores the progress that was saved before a restart. Call it before the first commit. */
  async load(): Promise<void> {
    this.#hasUncheckedFiles = this.#database.hasUncheckedFiles;

    // Ignore a missing or damaged progress file: the scrub then starts from the beginning.
    const file = this.#progressFile;
    const content = file === undefined ? undefined : await readFile(file).catch(() => undefined);
    const payload = content && verifyChecksum(content);
    const saved = payload && (JSON.parse(payload.toString()) as SavedProgress);

    const { id, commit } = this.#database.witness.position;
    if (saved?.id === id && saved.commit <= commit) {
      this.#progress = { endedAt: saved.endedAt, latestExpiry: saved.latestExpiry };
      this.#savedProgress = { ...this.#progress };
      if (saved.comparison !== undefined && saved.commit === commit) {
        this.#periodicComparison = new RowComparison(saved.comparison);
      }
      if (this.#database.hasUncheckedFiles) {
        this.#slices = this.#verifyFiles();
      }
    }
  }

  /** Saves the progress, after the last commit. Never rejects. */
  async close(): Promise<void> {
    await this.#mutex.run(() => this.#abandonSlices());
    await this.#save(this.#mustRestart ? undefined : this.#periodicComparison?.save());
  }

  recordChanges(changes: readonly KeyChange[]): void {
    for (const change of changes) {
      this.#periodicComparison?.recordChange(change);
      this.#immediateComparison?.recordChange(change);
      this.#recordExpiry(change.after);
    }
  }

  /** Discards the progress of the periodic scrub, so that the next slice starts a new one. */
  restart(): void {
    this.#mustRestart = true;
    this.#progress.endedAt = undefined;
  }

  /** Checks every key without pauses, beside the periodic scrub. Calls must not overlap. */
  async scrubAll(): Promise<void> {
    assertInvariant(this.#immediateComparison === undefined, "one immediate scrub runs at a time");
    // Mark a periodic scrub as due, so that the store is still checked if this one is interrupted.
    this.#progress.endedAt = undefined;
    this.#immediateComparison = new RowComparison();
    try {
      await Array.fromAsync(this.#checkRows(this.#immediateComparison));
    } finally {
      this.#immediateComparison = undefined;
    }
  }

  /** Advances the periodic scrub by one paced slice. Resolves to false if it had nothing to do. */
  runSliceIfDue(): Promise<boolean> {
    return this.#mutex.run(() => this.#runSliceIfDue());
  }

  async #runSliceIfDue(): Promise<boolean> {
    const { clock, writer, pacer, signal } = this.#options;
    if (isClearlyAhead(this.#progress.latestExpiry, clock)) {
      this.#areRowsUrgent = true;
      this.#progress.latestExpiry = 0;
      this.restart();
    }
    if (this.#mustRestart) {
      this.#mustRestart = false;
      this.#periodicComparison = undefined;
      await this.#abandonSlices();
    }

    const isDue = Math.abs(clock.now() - (this.#progress.endedAt ?? Infinity)) >= SCRUB_INTERVAL_MS;
    const hasWork =
      (isDue || this.#slices !== undefined) && !isUnrecoverable(this.#database.recovery.health);
    if (hasWork) {
      await pacer.run(() => this.#runSlice(), { priority: this.priority, signal });
    } else {
      this.#areRowsUrgent = false;
      await this.#abandonSlices();
    }

    const { endedAt, latestExpiry } = this.#progress;
    const saved = this.#savedProgress;
    const hasChanged =
      endedAt !== saved.endedAt || latestExpiry > saved.latestExpiry + AGREEMENT_MS;
    if (hasChanged && !writer.isClosed) {
      await this.#save();
    }
    return hasWork;
  }

  async #runSlice(): Promise<void> {
    // Keep the generator only if this slice succeeds, because one that has thrown cannot continue.
    // After a failure, a new generator resumes at the comparison's cursor.
    const slices = this.#slices ?? this.#scrub();
    this.#slices = undefined;

    if (!(await slices.next()).done) {
      this.#slices = slices;
    }
  }

  /** Ends the generator, so that its `finally` block removes the scrub from the task list. */
  async #abandonSlices(): Promise<void> {
    await this.#slices?.return(undefined);
    this.#slices = undefined;
  }

  async *#scrub(): Slices {
    this.#progress.endedAt = undefined;
    if (this.#periodicComparison === undefined) {
      yield* this.#verifyFiles();
      // Force a commit before reading the rows. The commit repairs any file found to be damaged.
      await this.#options.writer.flush();
      this.#periodicComparison = new RowComparison();
    }

    yield* this.#checkRows(this.#periodicComparison);
    this.#periodicComparison = undefined;
    if (!this.#mustRestart) {
      this.#progress.endedAt = this.#options.clock.now();
      this.#database.recovery.record("scrubbed");
    }
  }

  async *#verifyFiles(): Slices {
    yield* this.#database.verifyFiles(this.#options.tasks);
    this.#hasUncheckedFiles = false;
  }

  async *#checkRows(comparison: RowComparison): Slices {
    const { lt } = VALUE_AND_INDEX_RANGE;
    const addPage = (rows: DecodedRow[], end: string) =>
      this.#options.writer.betweenCommits(async () => comparison.addPage(rows, end));

    const expectedRows = rowCountOf(this.#options.keyCounter.counts);
    const remainingRows = expectedRows - comparison.rowCount;
    const task = this.#options.tasks.start("scrub", Math.max(remainingRows, 0));
    try {
      for await (const rows of this.#database.scan({ gte: comparison.cursor, lt })) {
        const [lastName] = rows.at(-1) as Row;
        await addPage(await this.#verifyPage(rows), successorOf(lastName));
        task.advance(rows.length);
        task.total = Math.max(task.total, task.done);
        if (task.done > MAX_GROWTH_FACTOR * expectedRows) {
          this.#areRowsUrgent = true;
        }
        yield;
      }
    } finally {
      task.end();
    }
    await addPage([], lt);

    const buckets = comparison.unbalancedBuckets;
    if (buckets.size > 0) {
      this.#areRowsUrgent = true;
      yield* this.#checkBuckets(buckets);
    }
  }

  /** Repairs a page's corrupted rows, purges keys that expired too early, and returns the rest. */
  async #verifyPage(rows: Row[]): Promise<DecodedRow[]> {
    const { reader, clock } = this.#options;
    const intact: DecodedRow[] = [];
    const repairs: Promise<void>[] = [];

    for (const row of rows) {
      const [name] = row;
      const { kind, record } = decodeRow(row);
      if (kind === "corrupted") {
        repairs.push(reader.repairRow(name, record));
      } else if (hasExpiredEarly(record, clock)) {
        repairs.push(this.#purgeEarlyTombstone(record));
      } else {
        this.#recordExpiry(record);
        intact.push([name, record]);
      }
    }

    await Promise.all(repairs);
    return intact;
  }

  /**
   * Compares the two rows of each key in these buckets. It scans all row names, because the
   * buckets' index ranges would not show a value that has lost its index row.
   */
  async *#checkBuckets(buckets: ReadonlySet<number>): Slices {
    const database = this.#database;
    const { writer } = this.#options;

    for await (const rows of database.scan({ ...VALUE_AND_INDEX_RANGE, values: false })) {
      const keys = rows.map(([name]) => keyOfRow(name)).filter((key) => buckets.has(bucketOf(key)));
      const damagedKeys: string[] = [];
      for (const key of keys) {
        // These reads need not be atomic. If a write comes between them, `repairKey` checks again
        // and finds the key intact.
        const [value, index] = await database.getEach([valueRow(key), indexRow(key)]);
        if (decodeRows(key, value, index) === undefined) {
          damagedKeys.push(key);
        }
      }
      await Promise.all(damagedKeys.map((key) => repairKey(key, { database, writer })));
      yield;
    }
  }

  #recordExpiry(record: Entry | EntryHeader | undefined): void {
    if (record?.expiresAt !== undefined && !hasValue(record)) {
      this.#progress.latestExpiry = Math.max(this.#progress.latestExpiry, record.expiresAt);
    }
  }

  get #progressFile(): string | undefined {
    const { path } = this.#database;
    const isLarge = this.#options.keyCounter.recordCount >= MIN_LARGE_KEYS;
    return path !== undefined && isLarge ? join(path, SCRUB_PROGRESS_FILE) : undefined;
  }

  async #save(comparison?: SavedComparison): Promise<void> {
    const file = this.#progressFile;
    if (file !== undefined) {
      this.#savedProgress = { ...this.#progress };
      const saved: SavedProgress = {
        ...this.#progress,
        ...this.#database.witness.position,
        comparison,
      };
      const content = prependChecksum(Buffer.from(JSON.stringify(saved)));
      // Ignore a failed write, as on a full disk. At worst, the scrub starts over after a restart.
      await writeFile(file, content).catch(() => undefined);
    }
  }

  async #purgeEarlyTombstone({ key, version }: Entry | EntryHeader): Promise<void> {
    const { writer, onEarlyExpiry } = this.#options;

    function decide(current: EntryHeader | undefined): Decision {
      if (current?.version !== version || hasValue(current)) {
        return { action: "skip" };
      }
      onEarlyExpiry(key);
      return { action: "purge" };
    }

    await writer.apply({ key, decide });
  }
}
