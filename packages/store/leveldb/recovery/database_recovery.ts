// Opens and recovers the database as a whole. Every open checks the files first (`file_check.ts`)
// and the commits afterwards (`witness.ts`), and reports any loss.
//
// After a later failure, the database is reopened, repaired or reset, as its health requires
// (`model/health.ts`). That needs disk space, and until there is some it stays open for reads.
import { performance } from "@dnd/async";
import { ClassicLevel } from "classic-level";
import type { Recovery } from "../../database.ts";
import {
  type Health,
  type HealthEvent,
  HEALTHY,
  needsRecovery,
  nextHealth,
} from "../../model/health.ts";
import { assertInvariant } from "../../model/invariant.ts";
import type { DataLoss } from "../../model/position.ts";
import type { DiskSpace } from "../space/disk_space.ts";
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

const FOUND_WHILE_RUNNING: FileDamage = { description: "a file is damaged", needsRepair: false };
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
  /** Makes the first open require a snapshot. The tables of a `verified` one are not checked. */
  expectedSnapshot?: "unverified" | "verified" | undefined;
}

/** Tracks the health of a database, and opens, repairs or resets it accordingly. */
export class DatabaseRecovery implements Recovery {
  onCorruption: () => void = () => {};
  readonly #level: Level;
  readonly #options: DatabaseRecoveryOptions;
  #health = HEALTHY;
  #dataLoss: DataLoss | undefined;

  constructor(level: Level, options: DatabaseRecoveryOptions) {
    this.#level = level;
    this.#options = options;
  }

  get health(): Health {
    return this.#health;
  }

  get dataLoss(): DataLoss | undefined {
    return this.#dataLoss;
  }

  record(event: HealthEvent): void {
    this.#health = nextHealth(this.#health, event);
  }

  /** Opens the database for the first time. In a directory, LevelDB must still be closed. */
  async open(): Promise<{ hasUncheckedFiles: boolean }> {
    const { witness, directory, expectedSnapshot } = this.#options;
    if (directory !== undefined && (await isBlank(directory))) {
      // LevelDB does not flush its first manifest, so a power failure during creation can leave a
      // torn one. The store has no data yet, so start over instead of reporting corruption.
      await ClassicLevel.destroy(directory);
    }

    await witness.load();
    if (expectedSnapshot !== undefined && !witness.isCopy) {
      throw new Error("it is no snapshot, or its file `witness` is damaged");
    }

    const startedAt = performance.now();
    const timeLimitMs = witness.isCopy ? Infinity : TABLE_CHECK_TIME_LIMIT_MS;
    const damage = await this.#findFileDamage(expectedSnapshot === "verified" ? 0 : timeLimitMs);
    const hasUncheckedFiles = performance.now() - startedAt >= timeLimitMs;
    await this.#open(damage);
    return { hasUncheckedFiles };
  }

  /**
   * Closes the database, repairs or resets it if necessary, and reopens it.
   *
   * @param whileClosed may change the files, before they are checked
   * @throws {DndError} `storage-full` if there is no space to reopen it; also LevelDB's errors
   */
  async recover(whileClosed: () => Promise<void>): Promise<void> {
    const { directory, diskSpace } = this.#options;
    const { state } = this.#health;
    assertInvariant(needsRecovery(this.#health), "a working database is not closed for recovery");

    // Assume a failure until the database is open again, so that the next commit retries any step.
    this.record("write-failed");

    // Space is checked before closing, so that a database that cannot be reopened stays readable.
    await diskSpace?.freeSpaceForOpen();
    await this.#level.close();
    await whileClosed();

    let knownDamage = state === "needs-repair" ? FOUND_WHILE_RUNNING : undefined;
    if (state === "needs-reset") {
      if (directory !== undefined) {
        await setAsideDatabase(directory);
      }
      this.record("set-aside");
      knownDamage = RESET;
    }

    await this.#open((await this.#findFileDamage(0)) ?? knownDamage);
  }

  /**
   * Closes and reopens a working database, which keeps its reserve file and counts as healthy
   * throughout. After a failure or a loss, the next commit recovers it.
   */
  async reopen(): Promise<void> {
    const { witness } = this.#options;
    const { id } = witness.position;

    let isUnchanged = false;
    try {
      await this.#level.close();
      await this.#open(await this.#findFileDamage(0));
      isUnchanged = witness.position.id === id;
    } finally {
      if (!isUnchanged) {
        this.record("write-failed");
      }
    }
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
    this.#refuseIfSnapshot(damage);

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
    this.#refuseIfSnapshot(loss);
    await this.#start(loss);
  }

  /** Throws if a snapshot is damaged. It is not salvaged, as another backup may be intact. */
  #refuseIfSnapshot(damage: { description: string } | undefined): void {
    if (damage !== undefined && this.#options.witness.isCopy) {
      throw new Error(
        `it is a damaged snapshot (${damage.description}). Use another backup, or delete the ` +
          "file `witness` of a copy to salvage what is left, which may include deleted keys",
      );
    }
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

    // Compact everything after a repair, which orders the tables by file number instead of by age.
    // Until they are merged, a read can return an older row.
    await repairable?.compactRange(BEFORE_ALL_ROWS, AFTER_ALL_ROWS);
  }

  /** Gives a new or incomplete database a new id, and makes it ready for writes. */
  async #start(loss: DataLoss | undefined): Promise<void> {
    const { witness, sync, directory } = this.#options;
    const idRows = witness.renewIfNeeded(loss);

    this.#dataLoss = loss ?? this.#dataLoss;
    const isSalvaged = loss?.cause === "corruption";
    if (isSalvaged) {
      this.record("salvaged");
      this.onCorruption();
    }
    if (directory !== undefined) {
      await releaseLogs(directory, { keep: isSalvaged || loss?.lacksCommits === true });
    }

    try {
      if (idRows.length > 0) {
        await writeBatch(this.#level, idRows, { sync: true, rowOptions: ROW_ENCODING });
      }
      await witness.start({ isFlushed: sync });
      this.record("reopened");
    } catch {
      // Stay open for reads, and let the next commit try again. The disk is probably full.
      this.record("write-failed");
    }
  }
}
