// LevelDB needs free space in order to free space: a delete is a write, and the deleted data only
// disappears when a compaction has rewritten the files that contain it. A database on a completely
// full disk is therefore stuck. There are two defences:
//
// - Headroom. Values are rejected while there is still enough space for a compaction.
// - A reserve file of random bytes, in case another program fills the disk. Deleting it frees
//   enough space to reopen the database, to delete keys and to compact.
import { randomBytes } from "node:crypto";
import { rm, stat, statfs, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { diskFullError } from "../store_error.ts";

const MIB = 1024 * 1024;
const RESERVE_FILE = "reserve";

/**
 * Four times LevelDB's write buffer, because one compaction may rewrite the log and up to three
 * tables of level 0, each as large as that buffer. A larger buffer would need a larger reserve.
 */
export const RESERVE_BYTES: number = 16 * MIB;

/** How much data LevelDB rewrites at once under a heavy write load. */
const COMPACTION_HEADROOM_BYTES = 256 * MIB;

/**
 * Measuring the free space for every commit is slow. A commit reuses a measurement that showed more
 * than `AMPLE_BYTES` and is younger than `MAX_AGE_FOR_COMMIT_MS`, because the store cannot write
 * that much in so short a time.
 */
const AMPLE_BYTES = 1024 * MIB;
const MAX_AGE_FOR_COMMIT_MS = 100;

/**
 * Background tasks reuse such a measurement for longer. If the disk fills up in the meantime, the
 * next commit measures again, and they see its result.
 */
const MAX_AGE_FOR_BACKGROUND_MS = 5_000;

/** Manages the free space on the file system of a store's directory. */
export class DiskSpace {
  readonly #directory: string;
  readonly #reserveFile: string;
  #hasReserve = false;
  #removal: Promise<void> | undefined;
  #lastAmple: { availableBytes: number; measuredAt: number } | undefined;

  constructor(directory: string) {
    this.#directory = directory;
    this.#reserveFile = join(directory, RESERVE_FILE);
  }

  /** The last measurement, if it was made a moment ago and showed plenty of space. */
  get recentAmpleBytes(): number | undefined {
    const last = this.#lastAmple;
    const isRecent =
      last !== undefined && performance.now() - last.measuredAt < MAX_AGE_FOR_COMMIT_MS;
    return isRecent ? last.availableBytes : undefined;
  }

  /** Whether the last measurement showed plenty of space, and is only a few seconds old. */
  get wasAmpleLately(): boolean {
    return (
      performance.now() - (this.#lastAmple?.measuredAt ?? -Infinity) < MAX_AGE_FOR_BACKGROUND_MS
    );
  }

  /**
   * Returns the free space beyond the headroom. At 0, only deletes are accepted. Also writes the
   * reserve file, unless that would take the space that a compaction needs.
   */
  async measure(): Promise<number> {
    const { freeBytes, reserveBytes, headroomBytes } = await this.#statFileSystem();

    if (!this.#hasReserve && freeBytes > 2 * reserveBytes) {
      if ((await this.reserveFileBytes()) !== reserveBytes) {
        // The content is random, because some file systems allocate no space for zeros.
        await writeFile(this.#reserveFile, randomBytes(reserveBytes));
      }
      this.#hasReserve = true;
      return this.measure();
    }

    const availableBytes = Math.max(freeBytes - headroomBytes, 0);
    this.#lastAmple =
      availableBytes > AMPLE_BYTES ? { availableBytes, measuredAt: performance.now() } : undefined;
    return availableBytes;
  }

  /** Returns the size of the reserve file, or 0 if there is none. */
  async reserveFileBytes(): Promise<number> {
    const stats = await stat(this.#reserveFile).catch(() => undefined);
    return stats?.size ?? 0;
  }

  /** Returns whether a compaction may take another step. Deletes the reserve file if necessary. */
  async freeSpaceForCompaction(): Promise<boolean> {
    const { freeBytes, reserveBytes } = await this.#statFileSystem();
    return freeBytes > reserveBytes || this.#releaseReserve();
  }

  /**
   * Deletes the reserve file, so that the database can be opened on a full disk.
   *
   * @throws {DndError} `storage-full` if there is still too little space
   */
  async freeSpaceForOpen(): Promise<void> {
    if (!(await this.#releaseReserve())) {
      throw diskFullError();
    }
  }

  /** Returns whether there is now enough space to write the log to a table. */
  async #releaseReserve(): Promise<boolean> {
    // Concurrent callers wait for the same removal, because the file's name disappears before its
    // space is free. Otherwise, a commit that raced with a compaction would find no file to delete,
    // measure too early, and report a full disk.
    this.#removal ??= rm(this.#reserveFile, { force: true }).finally(
      () => (this.#removal = undefined),
    );
    await this.#removal;
    this.#hasReserve = false;

    const { freeBytes, reserveBytes } = await this.#statFileSystem();
    return freeBytes > reserveBytes / 4;
  }

  /** A small disk gets a smaller reserve and less headroom, so that it can still store values. */
  async #statFileSystem(): Promise<Record<"freeBytes" | "reserveBytes" | "headroomBytes", number>> {
    const { bavail, blocks, bsize } = await statfs(this.#directory);
    const totalBytes = blocks * bsize;
    return {
      freeBytes: bavail * bsize,
      reserveBytes: Math.min(RESERVE_BYTES, Math.floor(totalBytes / 4)),
      headroomBytes: Math.min(COMPACTION_HEADROOM_BYTES, totalBytes / 2),
    };
  }
}
