// The directory of a temporary map, and the removal of those whose process has died.
//
// The owner holds the directory lock, which the kernel releases when the owner dies. A process id
// would not do: ids are reused, and mean nothing in another container. The owner writes a marker
// file only after it has the lock. A directory that has a marker and can be locked is therefore
// abandoned, and is not one that is just being created, or that belongs to another program.
import { lstat, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import process from "node:process";
import { openFailedError } from "../store_error.ts";
import { type DirectoryLock, LOCK_FILE, lockDirectory, lockScope } from "./directory_lock.ts";

const NAME_PREFIX = "dnd-ephemeral-";
/** Matches only the names that `mkdtemp` creates, so that a renamed copy is never removed. */
const NAME_PATTERN = new RegExp(`^${NAME_PREFIX}[A-Za-z0-9]{6}$`);

/** Contains the owner's `lockScope()`. Outside that scope, the directory always looks unlocked. */
const MARKER_FILE = "EPHEMERAL";

/** A locked directory whose contents are worthless once its owner is gone. */
export interface TemporaryDirectory {
  readonly path: string;
  remove(): Promise<void>;
}

/** @throws {DndError} `storage-failed` */
export async function createTemporaryDirectory(parent: string): Promise<TemporaryDirectory> {
  let lock: DirectoryLock | undefined;
  try {
    lock = await lockDirectory(await mkdtemp(join(parent, NAME_PREFIX)));
    await writeFile(join(lock.directory, MARKER_FILE), lockScope());
    return { path: lock.directory, remove: removeLocked.bind(undefined, lock) };
  } catch (cause) {
    if (lock !== undefined) {
      await removeLocked(lock);
    }
    throw openFailedError(`a temporary store in ${parent}`, cause);
  }
}

/** Removes this user's temporary directories that no longer have an owner. Never rejects. */
export async function removeAbandonedDirectories(parent: string): Promise<void> {
  // Skip the cleanup if the parent is unreadable, because it may still be writable. If it is not,
  // `createTemporaryDirectory` reports that.
  const names = await readdir(parent).catch(() => []);

  for (const name of names.filter((name) => NAME_PATTERN.test(name))) {
    const path = join(parent, name);
    try {
      if (await isOurs(path)) {
        await removeLocked(await lockDirectory(path));
      }
    } catch {
      // Skip a directory that is in use, has no marker, or is being removed by another process.
      // After any other error, the next temporary map tries again.
    }
  }
}

async function isOurs(path: string): Promise<boolean> {
  const stats = await lstat(path);
  const isOwnedByUser = process.geteuid === undefined || stats.uid === process.geteuid();
  if (!stats.isDirectory() || !isOwnedByUser) {
    return false;
  }
  return (await readFile(join(path, MARKER_FILE), "utf8")) === lockScope();
}

async function removeLocked(lock: DirectoryLock): Promise<void> {
  // Retry after ENOTEMPTY. Another process that has seen the marker may recreate the lock file, in
  // order to test the lock.
  const remove = (path: string) => rm(path, { recursive: true, force: true, maxRetries: 5 });

  try {
    // Delete the data before the marker. If this process dies halfway, the marker still lets
    // another process recognize the directory and finish the removal.
    const names = await readdir(lock.directory).catch(() => []);
    for (const name of names.filter((name) => name !== MARKER_FILE && name !== LOCK_FILE)) {
      await remove(join(lock.directory, name));
    }
    await remove(lock.directory);
  } finally {
    lock.release();
  }
}
