// Decides when to compact (`compactor.ts`). Every commit adds the size of the rows that it
// replaces to a count of *garbage*, and stores the count with them, so that it survives a crash.
//
// A compaction rewrites the whole database, so it is due only when the garbage is a fixed fraction
// of it. Its cost per deleted byte is then constant, however large the database is. On a full disk
// any garbage is worth freeing, and a cheaper compaction rewrites only the tables that it affects.
//
// LevelDB also compacts by itself, in proportion to the bytes that are written. Unless the disk is
// full, the garbage is therefore left to it while it is less than an hour of writes at the recent
// rate. A steady load causes at most one compaction per hour, and one more when it subsides.
import type { WorkContext } from "@dnd/async";
import {
  counterRowWrite,
  type Database,
  decodeCounter,
  type RowWrite,
  type WriteSizes,
} from "../database.ts";

const GARBAGE_ROW = "c/garbage";

/** Less garbage is not worth a compaction: LevelDB's write-ahead log alone may be this large. */
const MIN_GARBAGE_BYTES = 4 * 1024 * 1024;
const MIN_GARBAGE_FRACTION = 0.1;

/** Garbage is left to LevelDB if as many bytes will be written or deleted within this time. */
const HORIZON_MS = 3_600_000;

/** The write rate is that of the current or the previous window, whichever is higher. */
const RATE_WINDOW_MS = 10_000;

/** A failure makes the database reopen and rebuild its digests, so it must not repeat quickly. */
const PAUSE_AFTER_FAILURE_MS = 10_000;

interface CompactableDatabase extends Pick<Database, "getEach" | "recovery" | "isFull"> {
  dataBytes(): Promise<number>;
  compact(context: WorkContext, options: { rewriteAll: boolean }): Promise<boolean>;
}

/** Counts the garbage in a database, and compacts the database when that is worthwhile. */
export class CompactionScheduler {
  readonly #database: CompactableDatabase;
  /** An overestimate, because LevelDB's own compactions and its compression are ignored. */
  #garbageBytes = 0;
  #savedGarbageBytes = 0;
  /** Whether garbage may have been added since the last compaction began. */
  #hasNewGarbage = true;
  /** The size of the database when it was last measured. Measuring visits every file. */
  #databaseBytes = 0;
  /**
   * The bytes written or deleted in the last two windows. The rate before the store was opened is
   * unknown, so it starts as infinite, which postpones compaction for the first window.
   */
  #writtenBytes = { previous: Infinity, current: 0 };
  #windowStartedAt = performance.now();
  #pausedUntil = 0;
  #isRunning = false;

  constructor(database: CompactableDatabase) {
    this.#database = database;
  }

  /** Whether the garbage count has changed, so that even a commit without keys should save it. */
  get hasUnsavedCount(): boolean {
    return this.#garbageBytes !== this.#savedGarbageBytes;
  }

  /** Reads the stored count. */
  async load(): Promise<void> {
    // Ignoring a failure is safe: the database has scheduled a repair for any corruption, and a
    // lost count only delays a compaction.
    const [content] = await this.#database.getEach([GARBAGE_ROW]).catch(() => []);
    this.#garbageBytes = decodeCounter(content) ?? 0;
    this.#savedGarbageBytes = this.#garbageBytes;
  }

  /** Counts a write. Returns the rows that save the count, which must be part of its batch. */
  recordWrite({ addedBytes, obsoleteBytes }: WriteSizes): RowWrite[] {
    this.#garbageBytes += obsoleteBytes;
    this.#hasNewGarbage ||= obsoleteBytes > 0;
    // A compaction in the middle of a mass deletion would have to be repeated after it.
    this.#writtenBytes.current += Math.max(addedBytes, obsoleteBytes);

    const writes = this.hasUnsavedCount ? [counterRowWrite(GARBAGE_ROW, this.#garbageBytes)] : [];
    this.#savedGarbageBytes = this.#garbageBytes;
    return writes;
  }

  /** Compacts the database, unless that is already happening or is not worthwhile. */
  async runIfDue(context: WorkContext): Promise<void> {
    const expectedWriteBytes = this.#forecastWriteBytes();
    const isPaused = performance.now() < this.#pausedUntil || this.#database.recovery.isNeeded;
    if (this.#isRunning || isPaused) {
      return;
    }

    this.#isRunning = true;
    try {
      const isDiskFull = await this.#database.isFull();
      const minBytes = isDiskFull ? 1 : Math.max(MIN_GARBAGE_BYTES, expectedWriteBytes);
      if (await this.#hasMuchGarbage(minBytes)) {
        await this.#compact(context, { rewriteAll: true });
      } else if (isDiskFull && this.#hasNewGarbage) {
        await this.#compact(context, { rewriteAll: false });
      }
    } catch (error) {
      this.#pausedUntil = performance.now() + PAUSE_AFTER_FAILURE_MS;
      throw error;
    } finally {
      this.#isRunning = false;
    }
  }

  /** Extrapolates the recent writes to the horizon, and starts a new window if that is due. */
  #forecastWriteBytes(): number {
    const now = performance.now();
    if (now - this.#windowStartedAt >= RATE_WINDOW_MS) {
      this.#writtenBytes = { previous: this.#writtenBytes.current, current: 0 };
      this.#windowStartedAt = now;
    }

    const { previous, current } = this.#writtenBytes;
    return Math.max(previous, current) * (HORIZON_MS / RATE_WINDOW_MS);
  }

  async #hasMuchGarbage(minBytes: number): Promise<boolean> {
    const exceedsThreshold = () =>
      this.#garbageBytes >= Math.max(minBytes, MIN_GARBAGE_FRACTION * this.#databaseBytes);

    // Measuring the database is expensive, so do it only if the previous size suggests a
    // compaction.
    if (exceedsThreshold()) {
      this.#databaseBytes = await this.#database.dataBytes();
    }
    return exceedsThreshold();
  }

  async #compact(context: WorkContext, { rewriteAll }: { rewriteAll: boolean }): Promise<void> {
    const garbageBytes = this.#garbageBytes;

    this.#hasNewGarbage = false;
    let isComplete = false;
    try {
      isComplete = await this.#database.compact(context, { rewriteAll });
    } finally {
      this.#hasNewGarbage ||= !isComplete;
    }

    if (isComplete && rewriteAll) {
      this.#garbageBytes -= garbageBytes;
      this.#databaseBytes = 0;
    }
  }
}
