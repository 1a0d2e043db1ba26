/**
 * Why a store operation failed.
 *
 * - `invalid-key`: the key is empty or is not well-formed text.
 * - `key-too-large`: the key exceeds 1,024 bytes of UTF-8.
 * - `invalid-value`: the value, its content type or its TTL cannot be stored.
 * - `invalid-entry`: an entry has a malformed or implausible version or expiry time.
 * - `precondition-failed`: the condition of a conditional write was false.
 * - `storage-full`: the disk is full and nothing was written. Reads and deletes still work.
 * - `storage-failed`: an I/O error occurred. A failed write may or may not be present after a
 *   restart.
 * - `too-many-requests`: too many operations are waiting for the disk, and this one was not queued.
 * - `unsupported-format`: the directory is not a store in this release's on-disk format.
 * - `in-use`: the directory is already open, in this process or another.
 * - `closed`: the store has been closed.
 */
export type StoreErrorCode =
  | "invalid-key"
  | "key-too-large"
  | "invalid-value"
  | "invalid-entry"
  | "precondition-failed"
  | "storage-full"
  | "storage-failed"
  | "too-many-requests"
  | "unsupported-format"
  | "in-use"
  | "closed";

/** The error thrown by the store. Branch on its `code`; messages may change between releases. */
export class StoreError extends Error {
  override readonly name: string = "StoreError";
  readonly code: StoreErrorCode;

  constructor(code: StoreErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** The error for any use of a store after `close()`. */
export function closedError(): StoreError {
  return new StoreError("closed", "The store is closed");
}

/** The error for a directory that is locked by another store. */
export function inUseError(path: string): StoreError {
  return new StoreError(
    "in-use",
    `Cannot open ${path}: it is already in use. Close the other instance, or choose another ` +
      "directory",
  );
}

/** The error for a file system failure while a directory is being opened. */
export function openFailedError(path: string, cause: unknown): StoreError {
  const message = `Cannot open ${path}: ${(cause as Error).message}`;
  return new StoreError("storage-failed", message, { cause });
}
