// A commit is durable only if its log file can be found again, and LevelDB does not ensure that:
//
// - It starts a new log whenever its write buffer is full, but flushes only the file and not its
//   directory. A power failure could then lose the file with the commits that it holds.
// - It keeps writing to a log that a cleanup job has deleted, renamed or truncated. The rows of
//   that log are still in its write buffer, so moving them to a table saves all of them.
//
// The tracker detects both cases by checking that the log it knows has grown with each commit. A
// log that was truncated just before a commit does grow, because LevelDB writes at its old offset.
// That leaves zeros at the start of the file, which only a read reveals. A read takes a trip to the
// thread pool, so commits do not wait for one: see `isIntact`.
import { statSync } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { join } from "node:path";
import type { RowWrite } from "../database.ts";
import { syncDirectory, syncFile } from "../directory/durable_files.ts";
import type { StoreDirectory } from "../directory/store_directory.ts";
import { listByNumber } from "./format/manifest.ts";
import type { Sizes } from "./sizes.ts";

/** A log starts with the header of a record, whose last byte is a type other than 0. */
const RECORD_TYPE_OFFSET = 6;

/** The fraction of the write buffer's size from which LevelDB may start a new log. */
const NEARLY_FULL = 3 / 4;

/** An upper bound on the extra bytes that a row takes in the write buffer, compared to the log. */
const BUFFER_OVERHEAD_BYTES_PER_ROW = 48;

interface Log {
  file: string;
  handle: FileHandle;
  /** The size after the last commit. */
  bytes: number;
  rowCount: number;
  /** Whether a read has failed to find its first record. */
  isDamaged: boolean;
}

/** Keeps the logs of a database durable, without a second flush for most commits. */
export class LogTracker {
  readonly #directory: StoreDirectory;
  readonly #writeBufferBytes: number;
  readonly #flush: () => Promise<void>;
  /** The newest log at the time when the directory was last flushed. */
  #knownLog: Log | undefined;

  /** @param flush moves the rows of the write buffer to a table */
  constructor(directory: StoreDirectory, sizes: Sizes, flush: () => Promise<void>) {
    this.#directory = directory;
    this.#writeBufferBytes = sizes.writeBufferBytes;
    this.#flush = flush;
  }

  /** Whether LevelDB's write buffer may be full, in which case the next write creates a file. */
  get mayStartNewLog(): boolean {
    const log = this.#knownLog;
    return (
      log === undefined ||
      log.bytes + log.rowCount * BUFFER_OVERHEAD_BYTES_PER_ROW >
        NEARLY_FULL * this.#writeBufferBytes
    );
  }

  /**
   * Ensures that the next open finds all commits so far, as far as the log's size and the last
   * `isIntact()` can tell. No write may be in flight.
   *
   * @param rows what has been written since the last call
   * @throws {Error} after saving the commits, if another program has interfered with the log
   */
  async verify(rows: readonly RowWrite[]): Promise<void> {
    if (this.#knownLog !== undefined && hasGrown(this.#knownLog, rows)) {
      return;
    }

    await this.#followNewestLog(rows).catch((error: NodeJS.ErrnoException) => {
      // Do not fail the commit for a lack of file descriptors. The new log then stays unknown, so
      // every commit takes this path and flushes the directory until the log can be opened.
      if (error.code !== "EMFILE" && error.code !== "ENFILE") {
        throw error;
      }
    });
    await syncDirectory(this.#directory.handle);
  }

  /**
   * Checks only the log's start and size, so it may run during a write. Never rejects. If the
   * result is false, the caller must run `verify`.
   */
  async isIntact(): Promise<boolean> {
    const log = this.#knownLog;
    if (log === undefined || log.bytes === 0) {
      return true;
    }

    try {
      const { buffer } = await log.handle.read(Buffer.alloc(1), 0, 1, RECORD_TYPE_OFFSET);
      log.isDamaged ||= buffer[0] === 0;
      return !log.isDamaged && (sizeOf(log) ?? 0) >= log.bytes;
    } catch {
      // Treat an unreadable log as damaged, because the next open might not be able to read it.
      log.isDamaged = true;
      return false;
    }
  }

  /** Closes and forgets the known log. Call this when the database is closed or reopened. */
  async release(): Promise<void> {
    const known = this.#knownLog;
    this.#knownLog = undefined;
    await known?.handle.close();
  }

  /** Flushes the commits that a closed database has made without `sync`. */
  async syncAll(): Promise<void> {
    for (const file of await this.#listLogs()) {
      await syncFile(file);
    }
    await syncDirectory(this.#directory.handle);
  }

  /** Switches to the newest log, which should contain the rows. */
  async #followNewestLog(rows: readonly RowWrite[]): Promise<void> {
    const file = (await this.#listLogs()).at(-1);
    if (file === undefined || file === this.#knownLog?.file) {
      await this.#flush();
      throw new Error(
        `Another program has deleted or changed the write-ahead log in ${this.#directory.path}. ` +
          "Its *.log files contain data: exclude them from cleanup jobs and log rotation",
      );
    }

    await this.release();
    const handle = await open(file, "r").catch((error: NodeJS.ErrnoException) => {
      // Tolerate a missing file: a compaction may have replaced the log since it was listed.
      return error.code === "ENOENT" ? undefined : Promise.reject(error);
    });
    this.#knownLog = handle && { file, handle, bytes: 0, rowCount: 0, isDamaged: false };
    if (this.#knownLog === undefined || !hasGrown(this.#knownLog, rows)) {
      // The newest log does not contain the commit. Either a compaction has started a new log
      // since, or another program has replaced the file. Flushing saves the commit in both cases.
      await this.#flush();
    }
  }

  /** Returns the paths of the logs, oldest first. */
  async #listLogs(): Promise<string[]> {
    const { path } = this.#directory;
    return (await listByNumber(path, ".log")).map((name) => join(path, name));
  }
}

/** Returns whether a log has kept its contents and gained the rows, and records its size. */
function hasGrown(log: Log, rows: readonly RowWrite[]): boolean {
  // Require growth by at least the size of the row names. A compaction may have appended a few
  // bytes to this log and then started a new one, which received the commit.
  const minBytes = rows.reduce((sum, { name }) => sum + name.length, 0);

  const bytes = sizeOf(log);
  if (log.isDamaged || bytes === undefined || bytes < log.bytes + minBytes) {
    return false;
  }

  log.bytes = bytes;
  log.rowCount += rows.length;
  return true;
}

/** Returns a log's size. This does not wait for the disk, because LevelDB has the file open. */
function sizeOf({ file }: Log): number | undefined {
  return statSync(file, { throwIfNoEntry: false })?.size;
}
