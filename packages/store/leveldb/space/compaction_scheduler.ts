// Decides when to compact (`compactor.ts`). LevelDB compacts by itself, in proportion to the bytes
// that are written. That keeps up with overwrites, but not with deletes, which are tiny writes.
// The *debt* is the difference: a commit adds the bytes that it makes obsolete, and subtracts those
// that it writes. The debt is stored with the commit, so that it survives a crash.
//
// A compaction rewrites the whole database, so it is due only when the debt is a fixed fraction
// of it. Its cost per deleted byte is then constant, however large the database is. On a full disk
// any garbage is worth freeing, and a cheaper compaction rewrites only the tables that it affects.
import { performance, type WorkContext } from "@dnd/async";
import {
  counterRowWrite,
  type Database,
  decodeCounter,
  type RowWrite,
  type WriteSizes,
} from "../../database.ts";
import { needsRecovery } from "../../model/health.ts";

const DEBT_ROW = "c/debt";

/** The debt above which a compaction is due. The write-ahead log alone may have this many bytes. */
const THRESHOLD = { bytes: 4 * 1024 * 1024, fractionOfFiles: 0.25 };
const FULL_DISK_THRESHOLD = { bytes: 0, fractionOfFiles: 0.1 };

/** The wait after a failed compaction. Each failure costs a reopen and a rebuild of the digests. */
const PAUSE_AFTER_FAILURE_MS = 10_000;

interface CompactableDatabase extends Pick<Database, "getEach" | "recovery" | "isFull"> {
  dataBytes(): Promise<number>;
  compact(context: WorkContext, options: { rewriteAll: boolean }): Promise<boolean>;
}

/** Tracks the debt of a database, and compacts the database when that is worthwhile. */
export class CompactionScheduler {
  readonly #database: CompactableDatabase;
  /** The debt in uncompressed bytes, which overestimates the space that it takes on disk. */
  #debtBytes = 0;
  #savedDebtBytes = 0;
  /** Whether garbage may have been added since the last compaction began. */
  #hasNewGarbage = true;
  /** The size of the database when it was last measured. Measuring visits every file. */
  #databaseBytes = 0;
  #pausedUntil = 0;
  #isRunning = false;

  constructor(database: CompactableDatabase) {
    this.#database = database;
  }

  /** Whether the debt has changed, so that even a commit without keys should save it. */
  get hasUnsavedDebt(): boolean {
    return this.#debtBytes !== this.#savedDebtBytes;
  }

  /** Reads the stored debt. */
  async load(): Promise<void> {
    // Ignoring a failure is safe: the database has scheduled a repair for any corruption, and a
    // lost debt only delays a compaction.
    const [content] = await this.#database.getEach([DEBT_ROW]).catch(() => []);
    this.#debtBytes = decodeCounter(content) ?? 0;
    this.#savedDebtBytes = this.#debtBytes;
  }

  /** Updates the debt for a write. Returns the rows that save it, which must be in that batch. */
  recordWrite({ addedBytes, obsoleteBytes }: WriteSizes): RowWrite[] {
    this.#debtBytes = Math.max(0, this.#debtBytes + obsoleteBytes - addedBytes);
    this.#hasNewGarbage ||= obsoleteBytes > 0;

    const writes = this.hasUnsavedDebt ? [counterRowWrite(DEBT_ROW, this.#debtBytes)] : [];
    this.#savedDebtBytes = this.#debtBytes;
    return writes;
  }

  /** Compacts the database, unless that is already happening or is not worthwhile. */
  async runIfDue(context: WorkContext): Promise<void> {
    const isPaused =
      performance.now() < this.#pausedUntil || needsRecovery(this.#database.recovery.health);
    if (this.#isRunning || isPaused) {
      return;
    }

    this.#isRunning = true;
    try {
      const isDiskFull = await this.#database.isFull();
      if (await this.#debtExceeds(isDiskFull ? FULL_DISK_THRESHOLD : THRESHOLD)) {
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

  async #debtExceeds({ bytes, fractionOfFiles }: typeof THRESHOLD): Promise<boolean> {
    const exceedsThreshold = () =>
      this.#debtBytes > Math.max(bytes, fractionOfFiles * this.#databaseBytes);

    // Measuring the database is expensive, so do it only if the previous size suggests a
    // compaction.
    if (exceedsThreshold()) {
      this.#databaseBytes = await this.#database.dataBytes();
    }
    return exceedsThreshold();
  }

  async #compact(context: WorkContext, { rewriteAll }: { rewriteAll: boolean }): Promise<void> {
    const debtBytes = this.#debtBytes;

    this.#hasNewGarbage = false;
    let isComplete = false;
    try {
      isComplete = await this.#database.compact(context, { rewriteAll });
    } finally {
      this.#hasNewGarbage ||= !isComplete;
    }

    if (isComplete && rewriteAll) {
      this.#debtBytes = Math.max(0, this.#debtBytes - debtBytes);
      this.#databaseBytes = 0;
    }
  }
}
