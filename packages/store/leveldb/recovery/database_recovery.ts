// Opens and recovers the database as a whole. Every open checks the files first (`file_check.ts`)
// and the commits afterwards (`witness.ts`), and reports any loss.
//
// Later failures are only recorded when they happen. The next group commit carries out the
// recovery, when no write can be in flight. There are three levels:
//
// - Reopen, after any failed write. LevelDB would accept further writes and then lose them in a
//   crash, because its log now ends in a torn record. Reopening needs disk space, and until there
//   is some the database stays open for reads.
// - Repair, after corruption. It salvages what it can, so rows may be lost. If corruption appears
//   again after that, the database is *unrecoverable*. It stays in use, because this may be the
//   last replica of the keys that are still readable.
// - Reset, on request from the replication layer, which knows whether other replicas have the data.
//   The files are set aside and the database starts empty.
import { performance } from "@dnd/async";
import { ClassicLevel } from "classic-level";
import type { Recovery } from "../../database.ts";
import type { DataLoss } from "../../model/position.ts";
import type { DiskSpace } from "../disk_space.ts";
import {
  AFTER_ALL_ROWS,
  BEFORE_ALL_ROWS,
  isCorruptionError,
  type Level,
  ROW_ENCODING,
  writeBatch,
} from "../level.ts";
import { type FileDamage, findFileDamage, isBlank, salvageTables } from "./file_check.ts";
import { assertNoIgnoredError, holdLogs, releaseLogs } from "./held_logs.ts";
import { setAsideDatabase } from "./set_aside.ts";
import type { Witness } from "./witness.ts";

/** Bounds the startup time of a large store. The scrub verifies the remaining tables later. */
const TABLE_CHECK_TIME_LIMIT_MS = 10_000;

const FOUND_WHILE_RUNNING: FileDamage = { description: "a table is damaged", needsRepair: false };
const INTERRUPTED: FileDamage = { description: "its repair was interrupted", needsRepair: true };
const RESET: FileDamage = { description: "it was reset", needsRepair: false };

export interface DatabaseRecoveryOptions {
  witness: Witness;
  /** Whether commits are flushed to disk. */
  sync: boolean;
  /** The store's directory. Absent for a temporary or caller-supplied database. */
  directory?: string;
  /** Present whenever `directory` is. */
  diskSpace?: DiskSpace;
}

/** Tracks the health of a database, and opens, repairs or resets it accordingly. */
export class DatabaseRecovery implements Recovery {
  onCorruption: () => void = () => {};
  readonly #level: Level;
  readonly #options: DatabaseRecoveryOptions;
  #needsReopen = false;
  /** What to do with the files between closing and reopening the database. */
  #pendingAction: "repair" | "reset" | undefined;
  dataLoss: DataLoss | undefined;
  mayHaveLostRows = false;
  isUnrecoverable = false;
  hasUncheckedFiles = false;

  constructor(level: Level, options: DatabaseRecoveryOptions) {
    this.#level = level;
    this.#options = options;
  }

  get isNeeded(): boolean {
    return this.#needsReopen || this.#pendingAction !== undefined;
  }

  recordWriteFailure(): void {
    this.#needsReopen = true;
  }

  /** Schedules a repair, unless one has already failed to remove the corruption. */
  recordCorruption(): void {
    if (this.mayHaveLostRows) {
      this.isUnrecoverable = true;
    } else {
      // A pending reset takes precedence.
      this.#pendingAction ??= "repair";
    }
  }

  scheduleReset(): void {
    this.#pendingAction = "reset";
  }

  /** Opens the database for the first time. In a directory, LevelDB must still be closed. */
  async open(): Promise<void> {
    const { witness, directory } = this.#options;
    if (directory !== undefined && (await isBlank(directory))) {
      // LevelDB does not flush its first manifest, so a power failure during creation can leave a
      // torn one. The store has no data yet, so start over instead of reporting corruption.
      await ClassicLevel.destroy(directory);
    }

    await witness.load();
    const startedAt = performance.now();
    const damage = await this.#findFileDamage(TABLE_CHECK_TIME_LIMIT_MS);
    this.hasUncheckedFiles = performance.now() - startedAt >= TABLE_CHECK_TIME_LIMIT_MS;
    await this.#open(damage);
  }

  /**
   * Closes the database, carries out the pending action, and reopens it.
   *
   * @throws {DndError} `storage-full` if there is no space to reopen it; also LevelDB's errors
   */
  async recover(): Promise<void> {
    const { directory, diskSpace } = this.#options;
    const action = this.#pendingAction;

    // If any step below fails, the next commit tries again.
    this.#needsReopen = true;

    // Space is checked before closing, so that a database that cannot be reopened stays readable.
    await diskSpace?.freeSpaceForOpen();
    await this.#level.close();

    if (action === "reset") {
      if (directory !== undefined) {
        await setAsideDatabase(directory);
      }
      this.isUnrecoverable = false;
    }

    this.#pendingAction = undefined;
    const knownDamage = action && { repair: FOUND_WHILE_RUNNING, reset: RESET }[action];
    await this.#open((await this.#findFileDamage(0)) ?? knownDamage);
  }

  async #findFileDamage(tableTimeLimitMs: number): Promise<FileDamage | undefined> {
    const { witness, directory } = this.#options;
    if (directory === undefined) {
      return undefined;
    }
    const damage = await findFileDamage(directory, { tableTimeLimitMs });
    return damage ?? (witness.isInvalidated ? INTERRUPTED : undefined);
  }

  async #open(damage: FileDamage | undefined): Promise<void> {
    const { witness, diskSpace } = this.#options;

    let loss: DataLoss | undefined;
    try {
      await this.#openLevel(damage).catch(async (error: unknown) => {
        if (isCorruptionError(error)) {
          throw error;
        }
        // The disk may be full, for which LevelDB has no error code. After any error other than
        // corruption, delete the reserve file and try once more.
        await this.#level.close();
        await diskSpace?.freeSpaceForOpen();
        await this.#openLevel(damage);
      });
      loss = await witness.check(this.#level);
    } catch (error) {
      await this.#level.close();
      if (!isCorruptionError(error) || damage?.needsRepair === true) {
        throw error;
      }
      const description = damage?.description ?? "the manifest is damaged";
      return this.#open({ description, needsRepair: true });
    }

    loss = damage === undefined ? loss : { cause: "corruption", description: damage.description };
    await this.#start(loss);
  }

  async #openLevel(damage: FileDamage | undefined): Promise<void> {
    const { witness, directory, diskSpace } = this.#options;
    const level = this.#level;
    const repairable = damage?.needsRepair && level instanceof ClassicLevel ? level : undefined;
    const checkErrors = async () => directory && assertNoIgnoredError(directory);

    if (directory !== undefined) {
      if (damage !== undefined) {
        await diskSpace?.freeSpaceForOpen();
        await witness.invalidate();
        await salvageTables(directory);
      }
      await holdLogs(directory);
    }
    if (repairable !== undefined) {
      await ClassicLevel.repair(repairable.location);
      await checkErrors();
    }
    await level.open();
    await checkErrors();

    // A repair orders the tables by file number instead of by age. Until they are merged, a read
    // can return an older row.
    await repairable?.compactRange(BEFORE_ALL_ROWS, AFTER_ALL_ROWS);
  }

  /** Gives a new or incomplete database a new id, and makes it ready for writes. */
  async #start(loss: DataLoss | undefined): Promise<void> {
    const { witness, sync, directory } = this.#options;
    const idRows = loss !== undefined || witness.position.id === "" ? witness.renew(loss) : [];

    this.dataLoss = loss ?? this.dataLoss;
    this.mayHaveLostRows = loss?.cause === "corruption";
    if (this.mayHaveLostRows) {
      this.onCorruption();
    }
    if (directory !== undefined) {
      await releaseLogs(directory, { keep: this.mayHaveLostRows || loss?.lacksCommits === true });
    }

    try {
      if (idRows.length > 0) {
        await writeBatch(this.#level, idRows, { sync: true, rowOptions: ROW_ENCODING });
      }
      await witness.start({ isFlushed: sync });
      this.#needsReopen = false;
    } catch {
      // The disk is probably full. Reads work, and the next commit tries again.
      this.#needsReopen = true;
    }
  }
}
