// After a crash, a file written this way has its old content or its new one, never a mixture.
//
// The libraries for this job do not flush the directory, so a power failure could undo the write.
// They also handle the signals of the process, which belong to the application that embeds a store.
import { link, rename, rm, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { syncDirectory } from "./durable_files.ts";

/** The name is fixed, so that the next write reuses what a crash has left behind. */
export const TEMPORARY_SUFFIX = ".tmp";

/** Atomically and durably creates or replaces a file. Calls for one file must not overlap. */
export async function replaceFile(
  file: string,
  content: string | Uint8Array,
  { mode }: { mode?: number } = {},
): Promise<void> {
  await writeFile(file + TEMPORARY_SUFFIX, content, { mode, flush: true });
  await commitFile(file + TEMPORARY_SUFFIX, file);
}

/**
 * Durably gives a complete, flushed file its final name, in the same directory.
 *
 * With `overwrite: false`, an existing file fails the call with `EEXIST`, on any file system that
 * has hard links.
 */
export async function commitFile(
  temporaryFile: string,
  file: string,
  { overwrite = true }: { overwrite?: boolean } = {},
): Promise<void> {
  if (!overwrite && (await tryLink(temporaryFile, file))) {
    await rm(temporaryFile);
  } else {
    await rename(temporaryFile, file);
  }
  await syncDirectory(dirname(file));
}

/** Returns false if the file system has no hard links. */
async function tryLink(from: string, to: string): Promise<boolean> {
  try {
    await link(from, to);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EEXIST") {
      // Report the file that the caller named, not the temporary one.
      throw Object.assign(error as Error, { path: to });
    }
    return false;
  }
}
