// LevelDB needs free space in order to free space: a delete is a write, and the deleted data only
// disappears when a compaction has rewritten the files that contain it. A database on a completely
// full disk is therefore stuck. There are two defences:
//
// - Headroom. Values are rejected while there is still enough space for a compaction.
// - A reserve file of random bytes, in case another program fills the disk. Deleting it frees
//   enough space to reopen the database, to delete keys and to compact. No compaction needs more
//   space than there is data, so the reserve grows with the data, up to the limit in sizes.ts.
//
// LevelDB's own compactions cannot be postponed, and a backlog or very large values can exceed the
// reserve. A compaction that runs out of space leaves its output behind. LevelDB deletes those
// *unused tables* only at the end of the next open, which needs space, so they are deleted here.
import { randomBytes } from "node:crypto";
import { readdir, rm, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { performance, Semaphore } from "@dnd/async";
import { fileBytes } from "../../directory/directory_size.ts";
import { diskFullError } from "../../store_error.ts";
import { listByNumber, readManifest } from "../format/manifest.ts";
import { MIB, type Sizes } from "../sizes.ts";
import { measureVolume } from "./volume.ts";

const RESERVE_FILE = "reserve";

/** The reserve of an empty store. It is also the most that one commit waits for it to grow. */
export const MIN_RESERVE_BYTES: number = 16 * MIB;
const RESERVE_STEP_BYTES = 4 * MIB;

/** The least free space that an open needs: enough for a new manifest, and for some deletes. */
const MIN_OPEN_BYTES = 4 * MIB;

/**
 * Measuring the free space for every commit is slow. A commit reuses a measurement that showed more
 * than `AMPLE_BYTES` and is younger than `MAX_AGE_FOR_COMMIT_MS`. Only a measurement grows the
 * reserve, so it also ends once the store has written `RESERVE_STEP_BYTES`.
 */
const AMPLE_BYTES = 1024 * MIB;
const MAX_AGE_FOR_COMMIT_MS = 1_000;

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
  readonly #sizes: Sizes;
  #peakDataBytes = 0;
  /** The last measured size of the data, plus what has been written since. */
  #estimatedDataBytes = 0;
  /** The size of the reserve file. Undefined if it is unknown. */
  #reserveBytes: number | undefined;
  readonly #resizes = new Semaphore(1);
  #lastAmple: { availableBytes: number; measuredAt: number } | undefined;
  #bytesSinceMeasurement = 0;

  constructor(directory: string, sizes: Sizes, isDatabaseClosed: () => boolean) {
    this.#sizes = sizes;
    this.#isDatabaseClosed = isDatabaseClosed;
    this.#directory = directory;
    this.#reserveFile = join(directory, RESERVE_FILE);
  }

  /** The last measurement, if it showed plenty of space and is recent enough for its user. */
  recentAmpleBytes(user: "commit" | "background"): number | undefined {
    const last = this.#lastAmple;
    const maxAgeMs = user === "commit" ? MAX_AGE_FOR_COMMIT_MS : MAX_AGE_FOR_BACKGROUND_MS;
    const isRecent = last !== undefined && performance.now() - last.measuredAt < maxAgeMs;
    return isRecent ? last.availableBytes : undefined;
  }

  get estimatedDataBytes(): number {
    return this.#estimatedDataBytes;
  }

  recordWrite(bytes: number): void {
    this.#estimatedDataBytes += bytes;
    this.#bytesSinceMeasurement += bytes;
    if (this.#bytesSinceMeasurement >= RESERVE_STEP_BYTES) {
      this.#lastAmple = undefined;
    }
  }

  /** Corrects the estimated size. Only an empty log shrinks the reserve, as sizes fluctuate. */
  recordTableSize(bytes: number, { isLogEmpty }: { isLogEmpty: boolean }): void {
    const maxBytes = bytes + (isLogEmpty ? 0 : this.#sizes.writeBufferBytes);
    this.#estimatedDataBytes = Math.min(Math.max(this.#estimatedDataBytes, bytes), maxBytes);
    if (isLogEmpty) {
      this.#peakDataBytes = bytes;
      this.#lastAmple = undefined;
    }
  }

  /**
   * Returns the free space beyond the headroom. At 0, only deletes are accepted. Also writes the
   * reserve file, unless that would take the space that a compaction needs.
   */
  async measure(): Promise<number> {
    const { freeBytes, reserveBytes, headroomBytes } = await this.#statFileSystem();

    const currentBytes = (this.#reserveBytes ??= await this.reserveFileBytes());
    const targetBytes = Math.min(reserveBytes, currentBytes + MIN_RESERVE_BYTES);
    const hasRoom =
      targetBytes < currentBytes || freeBytes + currentBytes > targetBytes + reserveBytes;
    const growthBytes = hasRoom ? targetBytes - currentBytes : 0;
    if (growthBytes !== 0) {
      await this.#resizeReserve(targetBytes);
    }

    const availableBytes = Math.max(freeBytes - growthBytes - headroomBytes, 0);
    this.#bytesSinceMeasurement = 0;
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

    if (!(await this.#hasSpaceForLog(await totalBytes(tables)))) {
      throw diskFullError();
    }
  }

  /** Returns whether there is now enough space to write the log to a table. */
  async #releaseReserve(): Promise<boolean> {
    await this.#resizeReserve(0);
    return this.#hasSpaceForLog();
  }

  /**
   * Resizes the reserve file, after any earlier resize has ended. A file's name disappears before
   * its space is free, so a concurrent commit could measure too early and report a full disk.
   */
  #resizeReserve(bytes: number): Promise<void> {
    return this.#resizes.run(async () => {
      try {
        await resizeFile(this.#reserveFile, bytes);
      } catch (error) {
        // Throw only if the reserve cannot be deleted. A failure to grow it, for lack of space or
        // descriptors, must not fail the commit that measured. The next measurement tries again.
        if (bytes === 0) {
          throw error;
        }
      } finally {
        this.#reserveBytes = undefined;
      }
    });
  }

  async #hasSpaceForLog(reclaimableBytes = 0): Promise<boolean> {
    const { freeBytes, maxReserveBytes } = await this.#statFileSystem();
    const logs = await listByNumber(this.#directory, ".log");
    const logBytes = await totalBytes(logs.map((name) => join(this.#directory, name)));
    const neededBytes = Math.min(Math.max(logBytes, MIN_OPEN_BYTES), maxReserveBytes / 4);
    return freeBytes + reclaimableBytes > neededBytes;
  }

  /** Returns the free space, and the sizes of reserve and headroom, which a small disk lowers. */
  async #statFileSystem() {
    const { freeBytes, totalBytes: volumeBytes } = await measureVolume(this.#directory);
    const maxReserveBytes = Math.min(this.#sizes.maxReserveBytes, Math.floor(volumeBytes / 4));

    this.#peakDataBytes = Math.max(this.#peakDataBytes, this.#estimatedDataBytes);
    const steps = Math.round(this.#peakDataBytes / RESERVE_STEP_BYTES);
    return {
      freeBytes,
      maxReserveBytes,
      reserveBytes: Math.min(MIN_RESERVE_BYTES + steps * RESERVE_STEP_BYTES, maxReserveBytes),
      headroomBytes: Math.min(this.#sizes.headroomBytes, volumeBytes / 2),
    };
  }
}

async function resizeFile(file: string, bytes: number): Promise<void> {
  const currentBytes = await fileBytes(file);
  if (bytes === 0) {
    await rm(file, { force: true });
  } else if (bytes < currentBytes) {
    await truncate(file, bytes);
  } else {
    // Append random bytes, because some file systems allocate no space for zeros.
    await writeFile(file, randomChunks(bytes - currentBytes), { flag: "a" });
  }
}

/** Returns the paths of the tables that the manifest does not list, unless it may be damaged. */
async function listUnusedTables(directory: string): Promise<string[]> {
  const manifest = await readManifest(directory);
  const names = new Set(await readdir(directory));

  // Return nothing if the manifest lists no log, or a missing file. It has then lost edits, and the
  // tables that it omits may have the only copy of some rows, which a repair needs.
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

/** Yields random bytes 1 MiB at a time. The whole reserve at once would block the event loop. */
function* randomChunks(bytes: number): Generator<Buffer> {
  for (let offset = 0; offset < bytes; offset += MIB) {
    yield randomBytes(Math.min(MIB, bytes - offset));
  }
}

async function totalBytes(files: string[]): Promise<number> {
  const sizes = await Promise.all(files.map(fileBytes));
  return sizes.reduce((sum, bytes) => sum + bytes, 0);
}
