import { DndError } from "@dnd/api";

/** The error for any use of a store after `close()`. */
export function closedError(): DndError {
  return new DndError("closed", "The store is closed");
}

/** The error for a write that needs space. It may fail a whole batch, so it names no key. */
export function diskFullError(): DndError {
  return new DndError("storage-full", "The disk is full. Delete keys or free some space");
}

/** The error for a directory that is locked by another store. */
export function inUseError(path: string): DndError {
  return new DndError(
    "in-use",
    `Cannot open ${path}: it is already in use. Close the other instance, or choose another ` +
      "directory",
  );
}

/** The error for a file system failure while a directory is being opened. */
export function openFailedError(path: string, cause: unknown): DndError {
  const message = `Cannot open ${path}: ${(cause as Error).message}`;
  return new DndError("storage-failed", message, { cause });
}
