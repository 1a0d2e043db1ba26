// Besides LevelDB's own files, the directory of a store contains:
//
//     FORMAT      the on-disk format version          format_version.ts
//     dnd.lock    the lock against a second open      directory_lock.ts
//     witness     the store's id and last commit      ../leveldb/recovery/witness.ts
//     checkpoint  the digests, while it is closed     digest_cache.ts
//     scrub       the progress of the scrub           ../storage/integrity/scrubber.ts
//     reserve     space to give up on a full disk     ../leveldb/space/disk_space.ts
//     *.log.held  the logs, while it is being opened  ../leveldb/recovery/held_logs.ts
//     lost/       the originals of damaged files      ../leveldb/recovery/file_check.ts
//     snapshots/  those that are being streamed       ../storage/snapshots.ts
//     staged/     a snapshot that is being received   ../leveldb/snapshots/staged_files.ts
import { chmod, type FileHandle, open } from "node:fs/promises";
import { DndError } from "@dnd/api";
import { openFailedError } from "../store_error.ts";
import { type DirectoryLock, lockDirectory } from "./directory_lock.ts";
import { PRIVATE_DIRECTORY_MODE } from "./durable_files.ts";
import { checkFormat, writeFormatFile } from "./format_version.ts";
import { WitnessFile } from "./witness_file.ts";

export const SNAPSHOTS_DIRECTORY = "snapshots";
export const STAGED_DIRECTORY = "staged";
export const SCRUB_PROGRESS_FILE = "scrub";

/**
 * A directory that is ready for LevelDB to open. It stays locked until it is closed, including
 * while the database is reopened, repaired or reset.
 */
export class StoreDirectory {
  /** The absolute path, with symbolic links resolved. */
  readonly path: string;
  readonly witnessFile: WitnessFile;
  /** Kept open, so that a commit can flush the directory when no file descriptor is free. */
  readonly handle: FileHandle;
  readonly #lock: DirectoryLock;

  private constructor(lock: DirectoryLock, handle: FileHandle, witnessFile: WitnessFile) {
    this.handle = handle;
    this.#lock = lock;
    this.path = lock.directory;
    this.witnessFile = witnessFile;
  }

  /**
   * Creates the directory if necessary, locks it and checks its format.
   *
   * @throws {DndError} `unsupported-format`, `in-use`, `storage-full` or `storage-failed`
   */
  static async open(path: string): Promise<StoreDirectory> {
    // Locking creates a file. Check the format first, so that a directory that belongs to another
    // program or release is refused without being modified.
    await checkFormat(path);

    const lock = await lockDirectory(path);
    let handle: FileHandle | undefined;
    try {
      // Check again: another process may have initialized the directory before it was locked.
      const { isNew } = await checkFormat(lock.directory);
      if (isNew) {
        // Make the directory private, because the caller may have created it readable by others.
        // Ignore a failure: another user owns it, as with the root of a volume, and sets its mode.
        await chmod(lock.directory, PRIVATE_DIRECTORY_MODE).catch(() => undefined);
        await writeFormatFile(lock.directory);
      }
      handle = await open(lock.directory, "r");
      return new StoreDirectory(lock, handle, await WitnessFile.open(lock.directory));
    } catch (error) {
      lock.release();
      await handle?.close();
      throw error instanceof DndError ? error : openFailedError(path, error);
    }
  }

  /** Releases the directory. LevelDB must already be closed. Further calls do nothing. */
  async close(): Promise<void> {
    const closing = Promise.all([this.witnessFile.close(), this.handle.close()]);
    await closing.finally(() => this.#lock.release());
  }
}
