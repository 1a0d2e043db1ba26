import { copyFile, readdir, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { LOCK_FILE } from "../../directory/directory_lock.ts";
import { createDirectories, syncDirectory } from "../../directory/durable_files.ts";
import { FORMAT_FILE } from "../../directory/format_version.ts";
import { SNAPSHOTS_DIRECTORY, STAGED_DIRECTORY } from "../../directory/store_directory.ts";
import { WITNESS_FILE } from "../../directory/witness_file.ts";

const FILES_KEPT_IN_PLACE = [
  LOCK_FILE,
  FORMAT_FILE,
  WITNESS_FILE,
  SNAPSHOTS_DIRECTORY,
  STAGED_DIRECTORY,
];

/**
 * Moves the files of a closed database to `<directory>-corrupted`, where an operator can inspect
 * them. Files that were set aside earlier are replaced.
 *
 * The lock file, the format file and the witness stay behind, so the directory remains locked
 * throughout, and is recognized as a store that has lost data if the process crashes meanwhile.
 */
export async function setAsideDatabase(directory: string): Promise<void> {
  const destination = `${directory}-corrupted`;
  await rm(destination, { recursive: true, force: true });
  await createDirectories(destination);

  const names = await readdir(directory);
  const databaseFiles = names.filter((name) => !FILES_KEPT_IN_PLACE.includes(name));

  for (const name of databaseFiles) {
    await rename(join(directory, name), join(destination, name));
  }

  try {
    for (const name of [FORMAT_FILE, WITNESS_FILE]) {
      await copyFile(join(directory, name), join(destination, name));
    }
  } catch {
    // Ignore a failure, as on a full disk. The copies only help an operator to open the files.
  }

  await syncDirectory(destination);
  await syncDirectory(directory);
}
