import { mkdir, open } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import process from "node:process";

/**
 * Flushes a directory. Until then, a power failure can undo the creation or renaming of a file in
 * it, even if the file itself was flushed (see fsync(2)). Does nothing where that is unsupported.
 *
 * @example
 * ```ts
 * import { syncDirectory } from "@dnd/store/internal";
 *
 * await syncDirectory(".");
 * ```
 */
export async function syncDirectory(directory: string): Promise<void> {
  if (process.platform === "win32") {
    return;
  }

  const handle = await open(directory, "r");
  try {
    await handle.sync();
  } catch (error) {
    // Some network file systems cannot flush a directory, and offer no alternative.
    if ((error as NodeJS.ErrnoException).code !== "EINVAL") {
      throw error;
    }
  } finally {
    await handle.close();
  }
}

/**
 * Creates a directory and its missing parents, and flushes the entry of each.
 *
 * @returns the outermost directory that was created, or undefined if the directory existed
 */
export async function createDirectories(path: string): Promise<string | undefined> {
  const outermost = await mkdir(resolve(path), { recursive: true });
  if (outermost !== undefined) {
    for (let created = resolve(path); created.startsWith(outermost); created = dirname(created)) {
      await syncDirectory(dirname(created));
    }
  }
  return outermost;
}
