// LevelDB needs free space in order to free space: a delete is a write, and the deleted data only
// disappears when a compaction has rewritten the files that contain it. A database on a completely
// full disk is therefore stuck. There are two defences:
//
// - Headroom. Values are rejected while there is still enough space for a compaction.
// - A reserve file of random bytes, in case another program fills the disk. Deleting it frees
//   enough space to reopen the database and to delete keys.
import { randomBytes } from "node:crypto";
import { rm, statfs, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { StoreError } from "../store_error.ts";

const MIB = 1024 * 1024;
const RESERVE_FILE = "reserve";
export const RESERVE_BYTES: number = 16 * MIB;

/** Opening a database writes a new table, manifest and log. */
const BYTES_TO_OPEN = 4 * MIB;

/** How much data LevelDB rewrites at once under a heavy write load. */
const COMPACTION_HEADROOM_BYTES = 256 * MIB;

/** A store cannot write this much in this time, so a commit may rely on such a measurement. */
const AMPLE_BYTES = 1024 * MIB;
const RECENT_MS = 100;

export interface DiskUsage {
  /** The free space beyond the headroom. At 0, only deletes are accepted. */
  availableBytes: number;
  /** Whether the free space is sufficient for one step of an incremental compaction. */
  canCompact: boolean;
}

/** Manages the free space on the file system of a store's directory. */
export class DiskSpace {
  readonly #directory: string;
  readonly #reserveFile: string;
  #hasReserve = false;
  #lastAmple: { usage: DiskUsage; measuredAt: number } | undefined;

  constructor(directory: string) {
    this.#directory = directory;
    this.#reserveFile = join(directory, RESERVE_FILE);
  }

  /** The last measurement, if it was made a moment ago and showed plenty of space. */
  get recentAmpleUsage(): DiskUsage | undefined {
    const last = this.#lastAmple;
    return last && performance.now() - last.measuredAt < RECENT_MS ? last.usage : undefined;
  }

  /** Measures the free space, and writes the reserve file if this process has not done so yet. */
  async measure(): Promise<DiskUsage> {
    const { freeBytes, totalBytes } = await this.#statFileSystem();

    if (!this.#hasReserve) {
      // The reserve takes at most half of the free space, and is useless unless it covers an open.
      const reserveBytes = Math.min(RESERVE_BYTES, freeBytes / 2);
      if (reserveBytes <= BYTES_TO_OPEN) {
        return { availableBytes: 0, canCompact: false };
      }

      // Some file systems allocate no space for zeros.
      await writeFile(this.#reserveFile, randomBytes(reserveBytes));
      this.#hasReserve = true;
    }

    const headroomBytes = Math.min(COMPACTION_HEADROOM_BYTES, totalBytes / 2);
    const availableBytes = Math.max(freeBytes - headroomBytes, 0);
    const usage = { availableBytes, canCompact: freeBytes > RESERVE_BYTES };
    this.#lastAmple =
      availableBytes > AMPLE_BYTES ? { usage, measuredAt: performance.now() } : undefined;
    return usage;
  }

  /**
   * Deletes the reserve file, so that the database can be opened on a full disk.
   *
   * @throws {StoreError} `storage-full` if there is still too little space
   */
  async freeSpaceForOpen(): Promise<void> {
    await rm(this.#reserveFile, { force: true });
    this.#hasReserve = false;

    const { freeBytes } = await this.#statFileSystem();
    if (freeBytes <= BYTES_TO_OPEN) {
      throw new StoreError("storage-full", "Cannot write to the store: the disk is full");
    }
  }

  async #statFileSystem(): Promise<{ freeBytes: number; totalBytes: number }> {
    const { bavail, blocks, bsize } = await statfs(this.#directory);
    return { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
  }
}
