// Decides when to compact (`leveldb/compactor.ts`). The rows that a commit replaces are *garbage*.
//
// LevelDB compacts by itself in proportion to the bytes that are written, so it keeps up with a
// load that writes as much as it replaces. It does not notice a database that shrinks, because a
// delete is a very small write. Only the *excess* of garbage over later writes therefore counts,
// until the store is idle or its disk is full, when no writes will come to remove the rest. Every
// commit stores the excess with its rows, so that it survives a crash.
//
// A compaction rewrites the whole database, so it is due only when the garbage is a fixed fraction
// of it. Its cost per deleted byte is then constant, however large the database is. On a full disk
// any garbage is worth freeing, and a cheaper compaction rewrites only the tables that it affects.
import type { Database } from "../leveldb/database.ts";
import type { RowWrite } from "../leveldb/level.ts";
import {
  counterRowWrite,
  decodeCounter,
  GARBAGE_ROW,
  type KeyChange,
  storedBytesOf,
} from "./row_layout.ts";

/** Less garbage is not worth a compaction, however small the database is. */
const MIN_GARBAGE_BYTES = 4 * 1024 * 1024;
const MIN_GARBAGE_FRACTION = 0.1;

/** A store is idle once no key has changed for this long. */
const IDLE_MS = 60_000;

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
  /** The part of the garbage that later writes have not matched. */
  #excessBytes = 0;
  #savedExcessBytes = 0;
  #lastChangeAt = performance.now();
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
    return this.#excessBytes !== this.#savedExcessBytes;
  }

  /** Reads the stored count. */
  async load(): Promise<void> {
    // The database has recorded any corruption, and a lost count only delays a compaction.
    const [content] = await this.#database.getMany([GARBAGE_ROW]).catch(() => []);
    this.#excessBytes = decodeCounter(content) ?? 0;
    this.#savedExcessBytes = this.#excessBytes;
    this.#garbageBytes = this.#excessBytes;
  }

  /** Counts the changes of a commit that is about to be written. */
  recordChanges(changes: readonly KeyChange[]): void {
    if (changes.length === 0) {
      return;
    }

    let replacedBytes = 0;
    let writtenBytes = 0;
    for (const { before, after } of changes) {
      replacedBytes += before === undefined ? 0 : storedBytesOf(before);
      writtenBytes += after === undefined ? 0 : storedBytesOf(after);
    }

    this.#garbageBytes += replacedBytes;
    this.#excessBytes = Math.max(0, this.#excessBytes + replacedBytes - writtenBytes);
    this.#hasNewGarbage ||= replacedBytes > 0;
    this.#lastChangeAt = performance.now();
  }

  /** Returns the writes that save the count, which the caller must add to its batch. */
  takeRowWrites(): RowWrite[] {
    const writes = this.hasUnsavedCount ? [counterRowWrite(GARBAGE_ROW, this.#excessBytes)] : [];
    this.#savedExcessBytes = this.#excessBytes;
    return writes;
  }

  /** Compacts the database if that is worthwhile, and keeps the space for it in reserve. */
  async runIfDue(): Promise<void> {
    if (this.#isRunning || this.#database.recovery.isNeeded) {
      return;
    }

    this.#isRunning = true;
    try {
      await this.#database.growReserve();
      if (performance.now() < this.#pausedUntil) {
        return;
      }

      const isDiskFull = (await this.#database.availableBytes()) === 0;
      const isIdle = performance.now() - this.#lastChangeAt >= IDLE_MS;
      const bytes = isDiskFull || isIdle ? this.#garbageBytes : this.#excessBytes;

      if (await this.#isWorthRewrite(bytes, isDiskFull ? 1 : MIN_GARBAGE_BYTES)) {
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

  async #isWorthRewrite(garbageBytes: number, minBytes: number): Promise<boolean> {
    const exceedsThreshold = () =>
      garbageBytes >= Math.max(minBytes, MIN_GARBAGE_FRACTION * this.#databaseBytes);

    if (exceedsThreshold()) {
      this.#databaseBytes = await this.#database.diskUsage();
    }
    return exceedsThreshold();
  }

  async #compact(options: { rewriteAll: boolean; pauseFactor: number }): Promise<void> {
    const { rewriteAll, pauseFactor } = options;
    const startedAt = performance.now();
    const garbageBytes = this.#garbageBytes;
    const excessBytes = this.#excessBytes;

    this.#hasNewGarbage = false;
    let isComplete = false;
    try {
      isComplete = await this.#database.compact({ rewriteAll });
    } finally {
      this.#hasNewGarbage ||= !isComplete;
    }

    if (isComplete && rewriteAll) {
      this.#garbageBytes -= garbageBytes;
      this.#excessBytes = Math.max(0, this.#excessBytes - excessBytes);
      this.#databaseBytes = 0;
    }

    const durationMs = performance.now() - startedAt;
    this.#pausedUntil = performance.now() + Math.min(pauseFactor * durationMs, MAX_PAUSE_MS);
  }
}
