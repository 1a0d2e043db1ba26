// Checks LevelDB's files while the database is closed. Opening it first would do harm: LevelDB
// takes a missing CURRENT for a new database and a truncated manifest for a complete one, and then
// deletes or overwrites the tables that it does not know. A compaction would also copy damaged
// rows into new tables with valid checksums.
//
// Damaged files are kept in the subdirectory `lost`, where LevelDB's own repair puts them too.
import { mkdir, readdir, readFile, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type Manifest, parseManifest } from "../leveldb/format/manifest.ts";
import { salvageTable } from "../leveldb/format/table.ts";

const LOST_DIRECTORY = "lost";
const CURRENT_PATTERN = /^(MANIFEST-\d+)\n$/;

export interface FileDamage {
  description: string;
  /** Whether the manifest must be rebuilt from the tables and logs that exist. */
  needsRepair: boolean;
}

/**
 * Looks for damage, and modifies nothing.
 *
 * @param options.tableTimeLimitMs tables are checked in random order until this time is up
 */
export async function findFileDamage(
  directory: string,
  { tableTimeLimitMs }: { tableTimeLimitMs: number },
): Promise<FileDamage | undefined> {
  const names = new Set(await readdir(directory));
  const manifest = await readManifest(directory);
  if (manifest === undefined) {
    const hasData = [...names].some((name) => isTable(name) || isLog(name));
    return hasData ? { description: "the manifest is missing", needsRepair: true } : undefined;
  }

  // LevelDB deletes a file only after the edit that replaces it is durable. A manifest that has
  // lost such an edit therefore lists a file that no longer exists.
  const { tables, log } = manifest;
  const missing = [...tables.keys(), log].find((name) => name !== undefined && !names.has(name));
  if (missing !== undefined) {
    return { description: `the manifest lists the missing file ${missing}`, needsRepair: true };
  }

  const deadline = performance.now() + tableTimeLimitMs;
  const unchecked = [...tables];
  while (unchecked.length > 0 && performance.now() < deadline) {
    for (const [name, size] of unchecked.splice(Math.random() * unchecked.length, 1)) {
      const table = await readIfPossible(join(directory, name));
      if (table?.length !== size || salvageTable(table) !== "intact") {
        return { description: `the table ${name} is damaged`, needsRepair: table?.length !== size };
      }
    }
  }
  return undefined;
}

/** Yields whether each table of an open database is intact. */
export async function* verifyTables(directory: string): AsyncGenerator<boolean> {
  const manifest = await readManifest(directory);
  for (const name of manifest?.tables.keys() ?? []) {
    // A compaction may have deleted the table since.
    const table = await readIfPossible(join(directory, name));
    yield table === undefined || salvageTable(table) === "intact";
  }
}

/** Removes the damaged blocks from all tables. LevelDB reports an unusable table as missing. */
export async function salvageTables(directory: string): Promise<void> {
  for (const name of (await readdir(directory)).filter(isTable)) {
    const file = join(directory, name);
    const table = (await readIfPossible(file)) ?? Buffer.alloc(0);
    const condition = salvageTable(table);
    if (condition === "intact") {
      continue;
    }

    if (condition === "salvaged") {
      await writeFile(`${file}.new`, table, { flush: true });
    }
    await rename(file, await pathInLostDirectory(directory, name));
    if (condition === "salvaged") {
      await rename(`${file}.new`, file);
    }
  }
}

/**
 * Reads the logs, which LevelDB deletes when it opens the database, even if it has skipped some of
 * their records. Returns a function that keeps them, and never rejects.
 */
export async function holdLogs(directory: string): Promise<() => Promise<void>> {
  const names = (await readdir(directory)).filter(isLog);
  const logs = await Promise.all(names.map((name) => readIfPossible(join(directory, name))));

  return async () => {
    const writes = names.map(async (name, index) => {
      await writeFile(await pathInLostDirectory(directory, name), logs[index] ?? "");
    });
    // The copies are only for inspection, so a full disk must not stop the recovery.
    await Promise.allSettled(writes);
  };
}

async function readManifest(directory: string): Promise<Manifest | undefined> {
  const current = await readIfPossible(join(directory, "CURRENT"));
  const name = CURRENT_PATTERN.exec(current?.toString() ?? "")?.[1];
  const bytes = name === undefined ? undefined : await readIfPossible(join(directory, name));
  return bytes && parseManifest(bytes);
}

/** Returns undefined if the file is missing, or has a sector that the disk cannot read. */
async function readIfPossible(file: string): Promise<Buffer | undefined> {
  try {
    return await readFile(file);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT" || code === "EIO") {
      return undefined;
    }
    throw error;
  }
}

async function pathInLostDirectory(directory: string, name: string): Promise<string> {
  await mkdir(join(directory, LOST_DIRECTORY), { recursive: true });
  return join(directory, LOST_DIRECTORY, name);
}

function isTable(name: string): boolean {
  return name.endsWith(".ldb");
}

function isLog(name: string): boolean {
  return name.endsWith(".log");
}
