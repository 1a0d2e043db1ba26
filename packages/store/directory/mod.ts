/**
 * The file operations that make the store's directory safe, for programs that keep files of their
 * own beside it: an exclusive lock, a format check, and changes that survive a power failure.
 *
 * @example
 * ```ts
 * import { createDirectories, lockDirectory } from "@dnd/store/directory";
 *
 * await createDirectories("data");
 * const lock = await lockDirectory("data");
 * lock.release();
 * ```
 *
 * @module
 */
export { commitFile, replaceFile } from "./atomic_file.ts";
export { type DirectoryLock, LOCK_FILE, lockDirectory } from "./directory_lock.ts";
export {
  createDirectories,
  PRIVATE_FILE_MODE,
  readIfExists,
  syncDirectory,
} from "./durable_files.ts";
export { checkFormat } from "./format_version.ts";
