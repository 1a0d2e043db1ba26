// LevelDB needs free space in order to free space: a delete is a write, and the deleted data only
// disappears when a compaction has rewritten the files that contain it. A database on a completely
// full disk is therefore stuck. There are two defences:
//
// - Headroom. Values are rejected while there is still enough space for a compaction.
// - A reserve file of random bytes, in case another program fills the disk. Deleting it frees
//   enough space to reopen the database, to delete keys and to compact.
//
// LevelDB's own compactions cannot be postponed, and a backlog or very large values can exceed the
// reserve. A compaction that runs out of space leaves its output behind. LevelDB deletes those
// *unused tables* only at the end of the next open, which needs space, so they are deleted here.
import { randomBytes } from "node:crypto";
import { readdir, rm, stat, statfs, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { diskFullError } from "../store_error.ts";
import { readManifest } from "./format/manifest.ts";

const MIB = 1024 * 1024;
const RESERVE_FILE = "reserve";

/** LevelDB's default. Opening the database writes the log to a table of up to this size. */
const WRITE_BUFFER_BYTES = 4 * MIB;

/**
 * Opening the database writes one table, which may start a compaction of four such tables with the
 * 10 MiB of level 1. The rest is a margin, because tables and levels overshoot their sizes. A
 * larger write buffer would need a larger reserve.
 */
export const RESERVE_BYTES: number = 40 * MIB;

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
  readonly #isDatabaseClosed: () => boolean;
  #hasReserve = false;
  #removal: Promise<void> | undefined;
  #lastAmple: { availableBytes: number; measuredAt: number } | undefined;

  constructor(directory: string, isDatabaseClosed: () => boolean) {
    this.#isDatabaseClosed = isDatabaseClosed;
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
        await writeFile(this.#reserveFile, randomChunks(reserveBytes));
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
  reserveFileBytes(): Promise<number> {
    return fileBytes(this.#reserveFile);
  }

  /** Returns whether a compaction may take another step. Deletes the reserve file if necessary. */
  async freeSpaceForCompaction(): Promise<boolean> {
    const { freeBytes, reserveBytes } = await this.#statFileSystem();
    return freeBytes > reserveBytes || this.#releaseReserve();
  }

  /**
   * Deletes the reserve file, so that the database can be opened on a full disk. If that is not
   * enough, deletes the unused tables too. While the database is open, a compaction or a scan may
   * still need them, so they only count as space that a call after closing it will free.
   *
   * @throws {DndError} `storage-full` if there is still too little space
   */
  async freeSpaceForOpen(): Promise<void> {
    if (await this.#releaseReserve()) {
      return;
    }

    const tables = await listUnusedTables(this.#directory);
    if (this.#isDatabaseClosed()) {
      await Promise.all(tables.map((file) => rm(file, { force: true })));
    }

    const sizes = await Promise.all(tables.map(fileBytes));
    if (!(await this.#hasSpaceForLog(sizes.reduce((sum, bytes) => sum + bytes, 0)))) {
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
    return this.#hasSpaceForLog();
  }

  async #hasSpaceForLog(reclaimableBytes = 0): Promise<boolean> {
    const { freeBytes, reserveBytes } = await this.#statFileSystem();
    return freeBytes + reclaimableBytes > Math.min(WRITE_BUFFER_BYTES, reserveBytes / 4);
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

/** Returns the paths of the tables that the manifest does not list, unless it may be damaged. */
async function listUnusedTables(directory: string): Promise<string[]> {
  const manifest = await readManifest(directory);
  const names = new Set(await readdir(directory));

  // A manifest that has lost edits lists no log, or a file that no longer exists. The tables that
  // it omits may then have the only copy of some rows, and a repair needs them.
  if (manifest?.log === undefined) {
    return [];
  }
  const { tables, log } = manifest;
  if (![log, ...tables.keys()].every((name) => names.has(name))) {
    return [];
  }

  const unused = [...names].filter((name) => name.endsWith(".ldb") && !tables.has(name));
  return unused.map((name) => join(directory, name));
}

/** Generating the whole reserve at once would block the event loop. */
function* randomChunks(totalBytes: number): Generator<Buffer> {
  for (let offset = 0; offset < totalBytes; offset += MIB) {
    yield randomBytes(Math.min(MIB, totalBytes - offset));
  }
}

/** Returns 0 for a missing file. */
async function fileBytes(file: string): Promise<number> {
  const stats = await stat(file).catch(() => undefined);
  return stats?.size ?? 0;
}
