import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";

/** Returns the total size in bytes of the files directly in a directory. */
export async function directorySize(directory: string): Promise<number> {
  let bytes = 0;

  // Measure one file at a time, or thousands of calls would queue up ahead of reads and writes.
  for (const name of await readdir(directory)) {
    try {
      bytes += (await stat(join(directory, name))).size;
    } catch (error) {
      // Skip a file that a compaction has deleted since it was listed.
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") {
        throw error;
      }
    }
  }
  return bytes;
}

/** Returns 0 for a file that is missing, or cannot be measured. */
export async function fileBytes(file: string): Promise<number> {
  const stats = await stat(file).catch(() => undefined);
  return stats?.size ?? 0;
}
