import { copyFile, type FileHandle, link, mkdir, open, readFile } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import process from "node:process";
import type { BufferRing } from "../buffer_ring.ts";

/**
 * Only the owner may use the directory. That also protects the files that LevelDB creates in it.
 */
export const PRIVATE_DIRECTORY_MODE = 0o700;

/** Only the owner may read or write the file. */
export const PRIVATE_FILE_MODE = 0o600;

/**
 * Flushes a directory. Until then, a power failure can undo the creation or renaming of a file in
 * it, even if the file itself was flushed (see fsync(2)). Does nothing where that is unsupported.
 *
 * @example
 * ```ts
 * import { syncDirectory } from "@dnd/store/directory";
 *
 * await syncDirectory(".");
 * ```
 */
export async function syncDirectory(directory: string | FileHandle): Promise<void> {
  if (process.platform === "win32") {
    return;
  }
  if (typeof directory === "string") {
    await using handle = await open(directory, "r");
    return await syncDirectory(handle);
  }

  await directory.sync().catch((error: NodeJS.ErrnoException) => {
    // Ignore EINVAL: some network file systems cannot flush a directory, and have no alternative.
    if (error.code !== "EINVAL") {
      throw error;
    }
  });
}

export async function syncFile(file: string): Promise<void> {
  await using handle = await open(file, "r+");
  await handle.datasync();
}

/** Hard-links a file to `target`, or copies it if that fails, and flushes the result. */
export async function linkOrCopy(file: string, target: string): Promise<void> {
  await link(file, target).catch(() => copyFile(file, target));
  await syncFile(target);
}

/**
 * Returns undefined if the file is missing. Any other error is thrown, because it may be transient:
 * a file that cannot be read is not known to be damaged.
 */
export function readIfExists(file: string, ring?: BufferRing): Promise<Buffer | undefined> {
  const content = ring ? readFile(file, { buffer: (bytes) => ring.next(bytes) }) : readFile(file);
  return content.catch(({ code, message }: NodeJS.ErrnoException) => {
    if (code === "ENOENT") {
      return undefined;
    }
    const remedy = ". Try again. If it has a bad sector, delete it to salvage the other files";
    const problem = `${file} is unreadable (${message})${code === "EIO" ? remedy : ""}`;
    throw Object.assign(new Error(problem), { code });
  });
}

/**
 * Creates a directory and its missing parents for this user only, and flushes the entry of each.
 *
 * @returns the outermost directory that was created, or undefined if the directory existed
 */
export async function createDirectories(path: string): Promise<string | undefined> {
  const outermost = await mkdir(resolve(path), { recursive: true, mode: PRIVATE_DIRECTORY_MODE });
  if (outermost !== undefined) {
    for (let created = resolve(path); created.startsWith(outermost); created = dirname(created)) {
      await syncDirectory(dirname(created));
    }
  }
  return outermost;
}
