// Besides LevelDB's own files, the directory of a store contains:
//
//     FORMAT      the on-disk format version          format_version.ts
//     dnd.lock    the lock against a second open      directory_lock.ts
//     witness     the store's id and last commit      ../recovery/witness.ts
//     checkpoint  the digests, while it is closed     checkpoint.ts
//     reserve     space to give up on a full disk     ../leveldb/disk_space.ts
//     *.log.held  the logs, while it is being opened  ../recovery/held_logs.ts
//     lost/       the originals of damaged files      ../recovery/file_check.ts
import { chmod, type FileHandle, open } from "node:fs/promises";
import { DndError } from "@dnd/api";
import { openFailedError } from "../store_error.ts";
import { type DirectoryLock, lockDirectory } from "./directory_lock.ts";
import { PRIVATE_DIRECTORY_MODE } from "./durable_files.ts";
import { checkFormat, writeFormatFile } from "./format_version.ts";
import { WitnessFile } from "./witness_file.ts";

/**
 * A directory that is ready for LevelDB to open. It stays locked until it is closed, including
 * while the database is reopened, repaired or reset.
 */
export class StoreDirectory {
  /** The absolute path, with symbolic links resolved. */
  readonly path: string;
  readonly witnessFile: WitnessFile;
  /** Lets a commit flush the directory even if the process has no free file descriptor. */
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
    // Locking creates a file, so a directory that must stay untouched has to be refused first.
    await checkFormat(path);

    const lock = await lockDirectory(path);
    let handle: FileHandle | undefined;
    try {
      // Another process may have initialized the directory before the lock was acquired.
      const { isNew } = await checkFormat(lock.directory);
      if (isNew) {
        // The caller may have created the directory. If it belongs to another user, as the root of
        // a volume does, its mode is that user's decision.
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
