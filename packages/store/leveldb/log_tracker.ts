// LevelDB starts a new log file whenever its write buffer is full, but flushes only the file and
// not its directory. A power failure could then lose the file with the commits that it holds.
import { statSync } from "node:fs";
import { open, readdir } from "node:fs/promises";
import { join } from "node:path";
import { syncDirectory } from "../directory/durable_files.ts";
import type { RowWrite } from "./level.ts";

/** Keeps the logs of a database durable, without a second flush for most commits. */
export class LogTracker {
  readonly #directory: string;
  /** The newest log at the time when the directory was last flushed. */
  #syncedLog: string | undefined;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Runs a write, and flushes the directory unless the rows went to a log that is known. */
  async track(rows: RowWrite[], write: () => Promise<void>): Promise<void> {
    const bytesBefore = this.#measureSyncedLog();
    await write();

    // A compaction may also have added a few bytes, just before it started a new log.
    const minBytes = rows.reduce((sum, { name }) => sum + name.length, 0);
    if (this.#measureSyncedLog() - bytesBefore < minBytes) {
      const newestLog = (await this.#listLogs()).at(-1);
      await syncDirectory(this.#directory);
      this.#syncedLog = newestLog;
    }
  }

  /** Flushes the commits that a closed database has made without `sync`. */
  async syncAll(): Promise<void> {
    for (const file of await this.#listLogs()) {
      const handle = await open(file, "r+");
      await handle.datasync().finally(() => handle.close());
    }
    await syncDirectory(this.#directory);
  }

  /** LevelDB has the file open, so its size is in memory and this does not wait for the disk. */
  #measureSyncedLog(): number {
    const file = this.#syncedLog;
    return file === undefined ? 0 : (statSync(file, { throwIfNoEntry: false })?.size ?? 0);
  }

  /** Returns the paths of the logs, oldest first. */
  async #listLogs(): Promise<string[]> {
    const names = (await readdir(this.#directory)).filter((name) => name.endsWith(".log"));
    names.sort((a, b) => parseInt(a) - parseInt(b));
    return names.map((name) => join(this.#directory, name));
  }
}
