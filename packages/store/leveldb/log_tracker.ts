// LevelDB starts a new log file whenever its write buffer is full, but flushes only the file and
// not its directory. A power failure could then lose the file with the commits that it holds.
import { statSync } from "node:fs";
import { join } from "node:path";
import { syncDirectory, syncFile } from "../directory/durable_files.ts";
import type { StoreDirectory } from "../directory/store_directory.ts";
import { listByNumber } from "../recovery/file_check.ts";
import type { RowWrite } from "./level.ts";

/** Keeps the logs of a database durable, without a second flush for most commits. */
export class LogTracker {
  readonly #directory: StoreDirectory;
  /** The newest log at the time when the directory was last flushed. */
  #syncedLog: string | undefined;

  constructor(directory: StoreDirectory) {
    this.#directory = directory;
  }

  /** Runs a write, and flushes the directory unless the rows went to a log that is known. */
  async track(rows: RowWrite[], write: () => Promise<void>): Promise<void> {
    const bytesBefore = this.#measureSyncedLog();
    await write();

    // A compaction may also have added a few bytes, just before it started a new log.
    const minBytes = rows.reduce((sum, { name }) => sum + name.length, 0);
    if (this.#measureSyncedLog() - bytesBefore < minBytes) {
      // Without a list, as when no file descriptor is free, the next commit flushes again.
      const logs = await this.#listLogs().catch(() => []);
      await syncDirectory(this.#directory.handle);
      this.#syncedLog = logs.at(-1);
    }
  }

  /** Flushes the commits that a closed database has made without `sync`. */
  async syncAll(): Promise<void> {
    for (const file of await this.#listLogs()) {
      await syncFile(file);
    }
    await syncDirectory(this.#directory.handle);
  }

  /** LevelDB has the file open, so its size is in memory and this does not wait for the disk. */
  #measureSyncedLog(): number {
    const file = this.#syncedLog;
    return file === undefined ? 0 : (statSync(file, { throwIfNoEntry: false })?.size ?? 0);
  }

  /** Returns the paths of the logs, oldest first. */
  async #listLogs(): Promise<string[]> {
    const { path } = this.#directory;
    return (await listByNumber(path, ".log")).map((name) => join(path, name));
  }
}
