// LevelDB needs free space in order to free space: a delete is a write, and the deleted data only
// disappears when a compaction has rewritten the files that contain it. A database on a completely
// full disk is therefore stuck. There are two defences:
//
// - Headroom. Values are rejected while there is still enough space for a compaction.
// - A reserve file of random bytes, in case another program fills the disk. Deleting it frees
//   enough space to reopen the database, to delete keys and to compact.
//
// Both depend on LevelDB's write buffer, because every full buffer becomes a table of level 0, and
// those tables are rewritten all at once. A large buffer saves most of the rewriting under a write
// load, but only a large disk can afford it. The reserve starts small, and grows with the log and
// the top two levels, so that a store that is hardly written does not pay for the large buffer.
import { randomBytes } from "node:crypto";
import { appendFile, rm, stat, statfs, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { DndError } from "@dnd/api";
import { listByNumber } from "../recovery/file_check.ts";

const randomBytesAsync = promisify(randomBytes);

const MIB = 1024 * 1024;
const RESERVE_FILE = "reserve";

const MIN_WRITE_BUFFER_BYTES = 4 * MIB;
const MAX_WRITE_BUFFER_BYTES = 32 * MIB;
const WRITE_BUFFERS_PER_DISK = 256;

/** The initial size of the reserve file. */
export const RESERVE_BYTES: number = 16 * MIB;
const RESERVE_STEP_BYTES = 8 * MIB;

/** At rest, LevelDB has its log and up to three tables in level 0. */
const WRITE_BUFFERS_PER_RESERVE = 4;

/** How much data LevelDB rewrites at once under a heavy write load. */
const MIN_HEADROOM_BYTES = 256 * MIB;
const WRITE_BUFFERS_PER_HEADROOM = 16;

/** A store cannot write this much in this time, so a commit may rely on such a measurement. */
const AMPLE_BYTES = 1024 * MIB;
const RECENT_MS = 100;

interface FileSystemState {
  freeBytes: number;
  /** The initial size of the reserve file. */
  reserveBytes: number;
  maxReserveBytes: number;
  headroomBytes: number;
}

/** Returns the size of LevelDB's write buffer that suits the disk of a directory. */
export async function chooseWriteBufferBytes(directory: string): Promise<number> {
  // The smallest buffer suits every disk, and opening the database reports one that is broken.
  const { blocks, bsize } = await statfs(directory).catch(() => ({ blocks: 0, bsize: 0 }));
  const affordableBytes = Math.floor((blocks * bsize) / WRITE_BUFFERS_PER_DISK);
  return Math.min(Math.max(affordableBytes, MIN_WRITE_BUFFER_BYTES), MAX_WRITE_BUFFER_BYTES);
}

/** Manages the free space on the file system of a store's directory. */
export class DiskSpace {
  readonly #directory: string;
  readonly #reserveFile: string;
  readonly #writeBufferBytes: number;
  #hasReserve = false;
  #lastAmple: { availableBytes: number; measuredAt: number } | undefined;

  constructor(directory: string, writeBufferBytes: number) {
    this.#directory = directory;
    this.#writeBufferBytes = writeBufferBytes;
    this.#reserveFile = join(directory, RESERVE_FILE);
  }

  /** The last measurement, if it was made a moment ago and showed plenty of space. */
  get recentAmpleBytes(): number | undefined {
    const last = this.#lastAmple;
    const isRecent = last !== undefined && performance.now() - last.measuredAt < RECENT_MS;
    return isRecent ? last.availableBytes : undefined;
  }

  /**
   * Returns the free space beyond the headroom. At 0, only deletes are accepted. Also writes the
   * reserve file, unless that would take the space that a compaction needs.
   */
  async measure(): Promise<number> {
    const { freeBytes, reserveBytes, maxReserveBytes, headroomBytes } =
      await this.#statFileSystem();

    if (!this.#hasReserve && freeBytes > 2 * maxReserveBytes) {
      if ((await sizeOf(this.#reserveFile)) < reserveBytes) {
        // Some file systems allocate no space for zeros.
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

  /** Extends the reserve file to cover the logs and the tables that are compacted first. */
  async growReserve(topLevelsBytes: number): Promise<void> {
    const { freeBytes, reserveBytes, maxReserveBytes } = await this.#statFileSystem();
    if (freeBytes <= 2 * maxReserveBytes) {
      return;
    }

    const neededBytes = reserveBytes + topLevelsBytes + (await this.#logBytes());
    let missingBytes = Math.min(neededBytes, maxReserveBytes) - (await sizeOf(this.#reserveFile));
    while (this.#hasReserve && missingBytes >= RESERVE_STEP_BYTES) {
      await appendFile(this.#reserveFile, await randomBytesAsync(RESERVE_STEP_BYTES));
      missingBytes -= RESERVE_STEP_BYTES;
    }
  }

  /** Restores the initial size of the reserve file, after a compaction has emptied those levels. */
  async shrinkReserve(): Promise<void> {
    if ((await sizeOf(this.#reserveFile)) > RESERVE_BYTES) {
      await truncate(this.#reserveFile, RESERVE_BYTES);
    }
  }

  /** Returns whether a compaction may take another step. Deletes the reserve file if necessary. */
  async freeSpaceForCompaction(): Promise<boolean> {
    const { freeBytes, reserveBytes } = await this.#statFileSystem();
    const neededBytes = Math.max(reserveBytes, await sizeOf(this.#reserveFile));
    return freeBytes > neededBytes || this.#releaseReserve();
  }

  /**
   * Deletes the reserve file, so that the database can be opened on a full disk.
   *
   * @throws {DndError} `storage-full` if there is still too little space
   */
  async freeSpaceForOpen(): Promise<void> {
    if (!(await this.#releaseReserve())) {
      throw new DndError("storage-full", "Cannot write to the store: the disk is full");
    }
  }

  /** Returns whether there is now enough space to write the log to a table. */
  async #releaseReserve(): Promise<boolean> {
    await rm(this.#reserveFile, { force: true });
    this.#hasReserve = false;

    const { freeBytes, reserveBytes } = await this.#statFileSystem();
    const tableBytes = Math.min(await this.#logBytes(), this.#writeBufferBytes);
    return freeBytes > Math.max(tableBytes, reserveBytes / 4);
  }

  async #logBytes(): Promise<number> {
    let bytes = 0;
    for (const name of await listByNumber(this.#directory, ".log")) {
      bytes += await sizeOf(join(this.#directory, name));
    }
    return bytes;
  }

  /** A small disk gets a smaller reserve and less headroom, so that it can still store values. */
  async #statFileSystem(): Promise<FileSystemState> {
    const { bavail, blocks, bsize } = await statfs(this.#directory);
    const totalBytes = blocks * bsize;
    const quarterBytes = Math.floor(totalBytes / 4);
    const headroomBytes = WRITE_BUFFERS_PER_HEADROOM * this.#writeBufferBytes;

    return {
      freeBytes: bavail * bsize,
      reserveBytes: Math.min(RESERVE_BYTES, quarterBytes),
      maxReserveBytes: Math.min(WRITE_BUFFERS_PER_RESERVE * this.#writeBufferBytes, quarterBytes),
      headroomBytes: Math.min(Math.max(headroomBytes, MIN_HEADROOM_BYTES), totalBytes / 2),
    };
  }
}

/** Returns 0 for a file that does not exist, or no longer does. */
async function sizeOf(file: string): Promise<number> {
  const stats = await stat(file).catch(() => undefined);
  return stats?.size ?? 0;
}
