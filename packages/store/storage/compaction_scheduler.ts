// Decides when to compact (`leveldb/compactor.ts`). Every commit adds the size of the rows that it
// replaces to a count of *garbage*, and stores the count with them, so that it survives a crash.
//
// A compaction rewrites the whole database, so it is due only when the garbage is a fixed fraction
// of it. Its cost per deleted byte is then constant, however large the database is. On a full disk
// any garbage is worth freeing, and a cheaper compaction rewrites only the tables that it affects.
import type { Database } from "../leveldb/database.ts";
import type { RowWrite } from "../leveldb/level.ts";
import { counterRowWrite, decodeCounter, GARBAGE_ROW } from "./row_layout.ts";

/** LevelDB's write-ahead log alone may be this large. */
const MIN_GARBAGE_BYTES = 4 * 1024 * 1024;
const MIN_GARBAGE_FRACTION = 0.1;

/** The pause after a compaction, as a multiple of its duration. It protects a busy store. */
const PAUSE_FACTOR = 4;

/** A compaction may have been waiting for a scan, in which case its duration says little. */
const MAX_PAUSE_MS = 60_000;

/** A failure makes the database reopen and rebuild its digests, so it must not repeat quickly. */
const PAUSE_AFTER_FAILURE_MS = 10_000;

/** Counts the garbage in a database, and compacts the database when that is worthwhile. */
export class CompactionScheduler {
  readonly #database: Database;
  /** An overestimate, because LevelDB's own compactions and its compression are ignored. */
  #garbageBytes = 0;
  #savedGarbageBytes = 0;
  /** Whether garbage may have been added since the last compaction began. */
  #hasNewGarbage = true;
  /** The size of the database when it was last measured. Measuring visits every file. */
  #databaseBytes = 0;
  #pausedUntil = 0;
  #isRunning = false;

  constructor(database: Database) {
    this.#database = database;
  }

  /** Whether the next commit should write, even if it changes no key. */
  get hasUnsavedCount(): boolean {
    return this.#garbageBytes !== this.#savedGarbageBytes;
  }

  /** Reads the stored count. */
  async load(): Promise<void> {
    // The database has recorded any corruption, and a lost count only delays a compaction.
    const [content] = await this.#database.getMany([GARBAGE_ROW]).catch(() => []);
    this.#garbageBytes = decodeCounter(content) ?? 0;
    this.#savedGarbageBytes = this.#garbageBytes;
  }

  recordGarbage(bytes: number): void {
    this.#garbageBytes += bytes;
    this.#hasNewGarbage ||= bytes > 0;
  }

  /** Returns the writes that save the count, which the caller must add to its batch. */
  takeRowWrites(): RowWrite[] {
    const writes = this.hasUnsavedCount ? [counterRowWrite(GARBAGE_ROW, this.#garbageBytes)] : [];
    this.#savedGarbageBytes = this.#garbageBytes;
    return writes;
  }

  /** Compacts the database, unless that is already happening or is not worthwhile. */
  async runIfDue(): Promise<void> {
    const isPaused = performance.now() < this.#pausedUntil || this.#database.recovery.isNeeded;
    if (this.#isRunning || isPaused) {
      return;
    }

    this.#isRunning = true;
    try {
      const isDiskFull = (await this.#database.availableBytes()) === 0;
      if (await this.#hasMuchGarbage(isDiskFull ? 1 : MIN_GARBAGE_BYTES)) {
        await this.#compact({ rewriteAll: true, pauseFactor: isDiskFull ? 0 : PAUSE_FACTOR });
      } else if (isDiskFull && this.#hasNewGarbage) {
        await this.#compact({ rewriteAll: false, pauseFactor: 0 });
      }
    } catch (error) {
      this.#pausedUntil = performance.now() + PAUSE_AFTER_FAILURE_MS;
      throw error;
    } finally {
      this.#isRunning = false;
    }
  }

  async #hasMuchGarbage(minBytes: number): Promise<boolean> {
    const exceedsThreshold = () =>
      this.#garbageBytes >= Math.max(minBytes, MIN_GARBAGE_FRACTION * this.#databaseBytes);

    if (exceedsThreshold()) {
      this.#databaseBytes = await this.#database.diskUsage();
    }
    return exceedsThreshold();
  }

  async #compact(options: { rewriteAll: boolean; pauseFactor: number }): Promise<void> {
    const { rewriteAll, pauseFactor } = options;
    const startedAt = performance.now();
    const garbageBytes = this.#garbageBytes;

    this.#hasNewGarbage = false;
    let isComplete = false;
    try {
      isComplete = await this.#database.compact({ rewriteAll });
    } finally {
      this.#hasNewGarbage ||= !isComplete;
    }

    if (isComplete && rewriteAll) {
      this.#garbageBytes -= garbageBytes;
      this.#databaseBytes = 0;
    }

    const durationMs = performance.now() - startedAt;
    this.#pausedUntil = performance.now() + Math.min(pauseFactor * durationMs, MAX_PAUSE_MS);
  }
}
