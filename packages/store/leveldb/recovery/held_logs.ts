// When LevelDB opens or repairs a database, it moves the rows of its logs into tables and removes
// the logs. It does so even if it has failed to read them, or a repair has failed to write the
// table, and mentions the error only in its diagnostic file.
//
// Each log is therefore held under a second name until the open is known to have succeeded. After
// a failure or a crash, the next open has LevelDB replay the logs again. That is harmless if no
// write has happened since, and if no log is replayed without those that are newer.
import { rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { linkOrCopy, readIfExists, syncDirectory } from "../../directory/durable_files.ts";
import { DIAGNOSTIC_FILE, listByNumber, readManifest } from "../format/manifest.ts";
import { keepDamagedFile } from "./file_check.ts";

const HELD_SUFFIX = ".held";
const IGNORED_ERROR_PATTERN = /(?:ignoring|dropping).*(IO error: .*)/i;

/** Restores the logs held by an unfinished open, then holds every log that LevelDB will replay. */
export async function holdLogs(directory: string): Promise<void> {
  const oldestNumber = parseInt((await readManifest(directory))?.log ?? "0");
  const listPendingLogs = async () =>
    (await listByNumber(directory, ".log")).filter((name) => parseInt(name) >= oldestNumber);

  const pending = await listPendingLogs();
  let newestNumber = parseInt((await listByNumber(directory, "")).at(-1) ?? "0");
  for (const name of await listByNumber(directory, HELD_SUFFIX)) {
    if (pending.includes(name.replace(HELD_SUFFIX, ""))) {
      await rm(join(directory, name));
    } else {
      // Restore the log under a new number, because LevelDB skips logs older than the manifest's.
      const newName = `${String(++newestNumber).padStart(6, "0")}.log`;
      await rename(join(directory, name), join(directory, newName));
    }
  }

  for (const name of await listPendingLogs()) {
    const file = join(directory, name);
    // Read the log, so that a bad sector fails the open with an error that tells the operator what
    // to do. LevelDB would ignore it.
    await readIfExists(file);
    await linkOrCopy(file, file + HELD_SUFFIX);
  }
}

/** Throws the I/O error that LevelDB has ignored during its last open or repair, if any. */
export async function assertNoIgnoredError(directory: string): Promise<void> {
  const diagnostics = await readIfExists(join(directory, DIAGNOSTIC_FILE));
  if (diagnostics === undefined) {
    throw new Error("LevelDB cannot create its file LOG");
  }

  const message = IGNORED_ERROR_PATTERN.exec(diagnostics.toString())?.[1];
  if (message !== undefined) {
    throw new Error(message);
  }
}

/**
 * Durably removes the held logs. Call this before the first write, because replaying them later
 * would overwrite newer rows. With `keep`, they are moved to the directory `lost`.
 */
export async function releaseLogs(directory: string, { keep }: { keep: boolean }): Promise<void> {
  for (const name of await listByNumber(directory, HELD_SUFFIX)) {
    const file = join(directory, name);
    if (keep) {
      // Ignore a failure, as on a full disk. The log is only kept for inspection.
      await keepDamagedFile(file, name.replace(HELD_SUFFIX, "")).catch(() => undefined);
    }
    await rm(file);
  }
  await syncDirectory(directory);
}
