// Checks LevelDB's files while the database is closed. Opening it first would do harm: LevelDB
// takes a missing CURRENT for a new database and a truncated manifest for a complete one, and then
// deletes or overwrites the tables that it does not know. A compaction would also copy damaged
// rows into new tables with valid checksums.
//
// Damaged files are kept in the subdirectory `lost`, where LevelDB's own repair puts them too.
import { mkdir, readdir, rm, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { performance, type TaskList } from "@dnd/async";
import { BufferRing } from "../../buffer_ring.ts";
import { replaceFile } from "../../directory/atomic_file.ts";
import { linkOrCopy } from "../../directory/durable_files.ts";
import { WITNESS_FILE } from "../../directory/witness_file.ts";
import { listByNumber, readManifest } from "../format/manifest.ts";
import { salvageTable, verifyTable } from "../format/table.ts";
import { readTable } from "./bad_sectors.ts";

const LOST_DIRECTORY = "lost";
const DATA_FILE_PATTERN = /\.(ldb|log)/;

export interface FileDamage {
  description: string;
  /** Whether the manifest must be rebuilt from the tables and logs that exist. */
  needsRepair: boolean;
}

/** Whether a store has never been written to, although its creation may have begun. */
export async function isBlank(directory: string): Promise<boolean> {
  const names = (await readdir(directory)).filter((name) => DATA_FILE_PATTERN.test(name));
  for (const name of [WITNESS_FILE, ...names]) {
    if (name.endsWith(".ldb") || (await stat(join(directory, name))).size > 0) {
      return false;
    }
  }
  return true;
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
    const hasData = names.values().some((name) => DATA_FILE_PATTERN.test(name));
    return hasData ? { description: "the manifest is missing", needsRepair: true } : undefined;
  }

  // Look for a listed file that is missing. LevelDB deletes a file only after the edit that
  // replaces it is durable, so this also detects a manifest that has lost such an edit.
  const { tables, log } = manifest;
  const missing = [...tables.keys(), log].find((name) => name !== undefined && !names.has(name));
  if (missing !== undefined) {
    return { description: `the manifest lists the missing file ${missing}`, needsRepair: true };
  }

  const deadline = performance.now() + tableTimeLimitMs;
  const ring = new BufferRing(1);
  const unchecked = [...tables];
  while (unchecked.length > 0 && performance.now() < deadline) {
    for (const [name, size] of unchecked.splice(Math.random() * unchecked.length, 1)) {
      const table = await readTable(join(directory, name), ring);
      if (table?.length !== size || salvageTable(table) !== "intact") {
        return { description: `the table ${name} is damaged`, needsRepair: table?.length !== size };
      }
    }
  }
  return undefined;
}

/** Checks the tables of an open database in short steps, and yields false for damage. */
export async function* verifyTables(directory: string, tasks: TaskList): AsyncGenerator<boolean> {
  const names = [...((await readManifest(directory))?.tables.keys() ?? [])];
  const ring = new BufferRing(1);
  using task = tasks.start("table-check", names.length);
  for (const name of names) {
    const table = await readTable(join(directory, name), ring);
    if (table === undefined) {
      // A compaction removes a table from the manifest before it deletes the file. A missing
      // table is therefore damage only if the manifest still lists it.
      yield (await readManifest(directory))?.tables.has(name) !== true;
    } else {
      yield* verifyTable(table);
    }
    task.advance(1);
  }
}

/** Removes the damaged blocks from all tables. LevelDB reports an unusable table as missing. */
export async function salvageTables(directory: string): Promise<void> {
  for (const name of await listByNumber(directory, ".ldb")) {
    const file = join(directory, name);
    const table = (await readTable(file)) ?? Buffer.alloc(0);
    const condition = salvageTable(table);

    if (condition === "salvaged") {
      await keepDamagedFile(file);
      await replaceFile(file, table);
    } else if (condition === "unusable") {
      await keepDamagedFile(file);
      await rm(file);
    }
  }
}

/** Adds a file to the directory `lost`, and leaves the original in place. */
export async function keepDamagedFile(file: string, name: string = basename(file)): Promise<void> {
  const target = join(dirname(file), LOST_DIRECTORY, name);
  await mkdir(dirname(target), { recursive: true });
  await rm(target, { force: true });
  await linkOrCopy(file, target);
}
