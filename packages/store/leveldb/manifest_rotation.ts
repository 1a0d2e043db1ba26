// LevelDB appends to its manifest and to its diagnostic file with every flush and compaction, and
// starts new ones only when it is opened. Every open, snapshot and scrub parses the whole manifest,
// so a database that stayed open for weeks would stall the process. It is therefore reopened
// between two commits, once either file is large. No row changes, so nothing derived from the rows
// is discarded.
//
// Writes and asynchronous reads wait for the reopening, but a synchronous read cannot. It goes to a
// *stand-in*: a snapshot that is opened beforehand, overlaid with the rows written since.
import { join } from "node:path";
import { DndError, hasCode } from "@dnd/api";
import { performance } from "@dnd/async";
import { ClassicLevel } from "classic-level";
import type { RowWrite, WhilePaused } from "../database.ts";
import { fileBytes } from "../directory/directory_size.ts";
import { assertInvariant } from "../model/invariant.ts";
import { DIAGNOSTIC_FILE, readManifestName } from "./format/manifest.ts";
import { getRowSync } from "./level.ts";
import type { LevelSnapshots } from "./snapshots/level_snapshots.ts";
import { MIB } from "./sizes.ts";

/** The manifest's size above which a rotation is due. The pause of a rotation grows with it. */
const MAX_MANIFEST_BYTES = 2 * MIB;
const MAX_DIAGNOSTIC_BYTES = 16 * MIB;

/** The least time between two attempts, because even one that is given up flushes the log. */
const RETRY_DELAY_MS = 60_000;

interface RotatedDatabase {
  canReopen(): boolean;
  flushLog(): Promise<void>;
  releaseLog(): Promise<void>;
  reopen(): Promise<void>;
}

/** Reopens a database when its manifest has grown large. */
export class ManifestRotation {
  /** Set while a rotation is prepared or carried out. */
  standIn: StandIn | undefined;
  /** Resolves when the latest rotation has ended. Its failure goes only to its caller. */
  ended: Promise<void> = Promise.resolve();
  readonly #directory: string;
  readonly #snapshots: LevelSnapshots;
  readonly #database: RotatedDatabase;
  /** The manifest's size after the last open. It lists every table, so it may already be large. */
  #freshManifestBytes = 0;
  #nextCheckAt = 0;

  constructor(directory: string, snapshots: LevelSnapshots, database: RotatedDatabase) {
    this.#directory = directory;
    this.#snapshots = snapshots;
    this.#database = database;
  }

  /** Measures the new manifest, which must double before a rotation. Call it after every open. */
  async recordOpen(): Promise<void> {
    this.#freshManifestBytes = await this.#manifestBytes();
  }

  runIfDue(whilePaused: WhilePaused): Promise<void> {
    const rotation = this.#runIfDue(whilePaused);
    this.ended = rotation.catch(() => undefined);
    return rotation;
  }

  /** Gives up a running rotation, because a recovery or a swap is about to change the files. */
  abandon(): void {
    this.standIn = undefined;
  }

  async #runIfDue(whilePaused: WhilePaused): Promise<void> {
    const database = this.#database;
    // Do not reopen during a scan or on a nearly full disk. The scan or the open could fail.
    if (!(await this.#isDue()) || !(await this.#snapshots.hasRoom()) || !database.canReopen()) {
      return;
    }

    this.#nextCheckAt = performance.now() + RETRY_DELAY_MS;
    const standIn = new StandIn();
    this.standIn = standIn;
    const reopen = async () => {
      await database.releaseLog();
      if (this.standIn === standIn && database.canReopen()) {
        await database.reopen();
        await this.recordOpen();
      }
    };
    try {
      // Flush before the snapshot, because the stand-in has to copy and replay the log.
      await database.flushLog();
      await this.#snapshots.lend(whilePaused, async (directory) => {
        await standIn.open(directory);
        try {
          // Flush again while commits go on. Otherwise they would wait for the replay of the log.
          await database.flushLog();
          await whilePaused(reopen);
        } finally {
          await standIn.close();
        }
      });
    } catch (cause) {
      // Ignore the error if a swap or a recovery has changed the files meanwhile. Both reopen the
      // database, and so replace the manifest too.
      if (this.standIn !== standIn) {
        return;
      }

      const reason = hasCode(cause, "invalid-argument")
        ? "the file system has no hard links. Restart now and then instead"
        : (cause as Error).message;
      const message = `Cannot replace LevelDB's manifest, which keeps growing: ${reason}`;
      throw new DndError("storage-failed", message, { cause });
    } finally {
      this.standIn = undefined;
    }
  }

  async #isDue(): Promise<boolean> {
    return (
      performance.now() >= this.#nextCheckAt &&
      ((await this.#manifestBytes()) > Math.max(MAX_MANIFEST_BYTES, 2 * this.#freshManifestBytes) ||
        (await fileBytes(join(this.#directory, DIAGNOSTIC_FILE))) > MAX_DIAGNOSTIC_BYTES)
    );
  }

  async #manifestBytes(): Promise<number> {
    // A file that cannot be measured counts as empty. The scrub and the next open report damage.
    const name = await readManifestName(this.#directory).catch(() => undefined);
    return name === undefined ? 0 : fileBytes(join(this.#directory, name));
  }
}

/** Answers the synchronous reads of a database while that is closed. */
export class StandIn {
  readonly #laterRows = new Map<string, Buffer | undefined>();
  #level: ClassicLevel | undefined;

  /** Keeps rows that the snapshot may lack. Call it for every write, from before the snapshot. */
  recordWrites(rowWrites: readonly RowWrite[]): void {
    for (const write of rowWrites) {
      this.#laterRows.set(write.name, write.type === "put" ? write.content : undefined);
    }
  }

  async open(snapshotDirectory: string): Promise<void> {
    this.#level = new ClassicLevel(snapshotDirectory, { createIfMissing: false });
    await this.#level.open();
  }

  getSync(rowName: string): Buffer | undefined {
    assertInvariant(this.#level !== undefined, "a stand-in is opened before it is read");
    if (!this.#laterRows.has(rowName)) {
      return getRowSync(this.#level, rowName);
    }

    // Return a copy. A caller that modifies its value would otherwise corrupt the next read.
    const content = this.#laterRows.get(rowName);
    return content && Buffer.from(content);
  }

  async close(): Promise<void> {
    await this.#level?.close();
  }
}
