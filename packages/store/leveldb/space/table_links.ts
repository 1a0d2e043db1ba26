// A long scan keeps the tables on disk that compactions have replaced meanwhile. LevelDB then
// deletes them all at once, and holds its mutex while it does. Freeing the blocks of a table can
// take 10 ms, and every read needs that mutex on the event loop, so a thousand tables would freeze
// the process for ten seconds.
//
// Such a scan therefore takes a hard link to each table. LevelDB then deletes only names, which is
// quick, and the blocks are freed afterwards, one table at a time.
import { link, mkdir, mkdtemp, readdir, rmdir, unlink } from "node:fs/promises";
import { join } from "node:path";
import { PRIVATE_DIRECTORY_MODE } from "../../directory/durable_files.ts";
import { SNAPSHOTS_DIRECTORY } from "../../directory/store_directory.ts";
import { listByNumber } from "../format/manifest.ts";

/** Compactions replace only a few tables during a shorter scan. */
export const LONG_SCAN_MS = 5_000;

/**
 * Links the tables of a database, and returns the function that removes the links. Neither rejects:
 * without links the deletion is only slower, and the next open removes any that are left.
 */
export async function linkTables(database: string): Promise<() => Promise<void>> {
  const parent = join(database, SNAPSHOTS_DIRECTORY);
  try {
    await mkdir(parent, { recursive: true, mode: PRIVATE_DIRECTORY_MODE });
    const directory = await mkdtemp(join(parent, "scan-"));
    for (const name of await listByNumber(database, ".ldb").catch(() => [])) {
      await link(join(database, name), join(directory, name)).catch(ignore);
    }
    return () => removeInTurn(directory).catch(ignore);
  } catch {
    return async () => {};
  }
}

/** Removing them all at once would occupy the threads that reads and commits need. */
async function removeInTurn(directory: string): Promise<void> {
  for (const name of await readdir(directory)) {
    await unlink(join(directory, name));
  }
  await rmdir(directory);
}

function ignore(): void {}
