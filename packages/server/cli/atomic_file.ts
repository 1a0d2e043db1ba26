import { randomBytes } from "node:crypto";
import { closeSync, createWriteStream, openSync, rmSync } from "node:fs";
import { link, rename, rm } from "node:fs/promises";
import { dirname } from "node:path";
import process from "node:process";
import { pipeline } from "node:stream/promises";
import { PRIVATE_FILE_MODE, syncDirectory } from "@dnd/store/directory";

const TERMINATION_SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/**
 * Creates a file that appears under its final name only once it is complete and flushed to disk.
 * Other users cannot read it.
 *
 * The content goes to `<file>.<random>.partial` first. That file is removed after an error or a
 * termination signal, so only a crash leaves it behind.
 */
export async function createFileAtomically(
  file: string,
  content: AsyncIterable<string>,
): Promise<void> {
  const temporaryFile = `${file}.${randomBytes(4).toString("hex")}.partial`;
  const onSignal = (signal: NodeJS.Signals) => {
    rmSync(temporaryFile, { force: true });
    // The listener has been removed, so raising the signal again terminates the process.
    process.kill(process.pid, signal);
  };
  for (const signal of TERMINATION_SIGNALS) {
    process.once(signal, onSignal);
  }

  try {
    // Created synchronously, so that the cleanup cannot run before the file exists.
    closeSync(openSync(temporaryFile, "wx", PRIVATE_FILE_MODE));
    await pipeline(content, createWriteStream(temporaryFile, { flags: "r+", flush: true }));
    await linkOrRename(temporaryFile, file);
  } finally {
    await rm(temporaryFile, { force: true });
    for (const signal of TERMINATION_SIGNALS) {
      process.off(signal, onSignal);
    }
  }
  await syncDirectory(dirname(file));
}

/**
 * Prefers a hard link, which never overwrites a file created in the meantime. Falls back to a
 * rename on file systems without hard links.
 */
async function linkOrRename(from: string, to: string): Promise<void> {
  try {
    await link(from, to);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EEXIST") {
      // Report the file that the user named, not the temporary one.
      throw Object.assign(error as Error, { path: to });
    }
    await rename(from, to);
  }
}
