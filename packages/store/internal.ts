/**
 * Utilities shared with the other dnd packages. They are not a public API, and may change in any
 * release.
 *
 * @module
 */
export { offAbort, onAbort } from "./abort.ts";
export { batched, type BatchResult, DEFERRED, MAX_QUEUED_ITEMS } from "./batched.ts";
export { prependChecksum, verifyChecksum } from "./checksum.ts";
export { type DirectoryLock, LOCK_FILE, lockDirectory } from "./directory/directory_lock.ts";
export { createDirectories, readIfExists, syncDirectory } from "./directory/durable_files.ts";
export { isSameOrLaterId } from "./recovery/witness.ts";
