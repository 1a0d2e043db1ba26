// Makes LevelDB read its tables with `pread`, instead of mapping them into memory.
//
// For each missing page of a mapping, Linux reads a whole window of the disk's read-ahead: up to
// several MB for a block of 4 kB. Once a store exceeds the page cache, a few hundred reads a second
// then saturate the disk, and evict everything else, including the program's own code.
//
// LevelDB has no option for this. But it maps only 1,000 tables in a process, and reads all further
// ones with `pread`. While a large store is open, a *placeholder* database therefore keeps that
// many empty tables open. Its files are deleted at once, and it costs about 4 MB of address space.
// A store that becomes large while it is open keeps the few mappings that it has until then.
import { link, mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ClassicLevel } from "classic-level";
import { PRIVATE_DIRECTORY_MODE } from "../directory/durable_files.ts";
import { CURRENT_FILE, encodeManifest, fileName } from "./format/manifest.ts";
import { encodeEmptyTable } from "./format/table.ts";

const MAX_MAPPED_TABLES = 1_000;
const MANIFEST_FILE = "MANIFEST-000001";
const FIRST_TABLE_NUMBER = 2;

let placeholder: { opened: Promise<ClassicLevel | undefined>; userCount: number } | undefined;

/**
 * Keeps LevelDB from mapping further tables, until the result is disposed of. Never rejects.
 *
 * @param parent a directory for temporary files
 */
export async function preventMappings(parent: string): Promise<AsyncDisposable> {
  // Without a placeholder, as on a full disk, reads are only slower.
  placeholder ??= { opened: openPlaceholder(parent).catch(() => undefined), userCount: 0 };
  const shared = placeholder;
  shared.userCount++;
  const level = await shared.opened;

  return {
    async [Symbol.asyncDispose]() {
      if (--shared.userCount === 0) {
        placeholder = undefined;
        await level?.close();
      }
    },
  };
}

async function openPlaceholder(parent: string): Promise<ClassicLevel> {
  await mkdir(parent, { recursive: true, mode: PRIVATE_DIRECTORY_MODE });
  const directory = await mkdtemp(join(parent, "placeholder-"));
  try {
    await writePlaceholder(directory);
    const level = new ClassicLevel(directory, { maxOpenFiles: 2 * MAX_MAPPED_TABLES });
    // The search for a first row opens every table, and LevelDB's cache then keeps them open.
    await level.keys().all();
    return level;
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

async function writePlaceholder(directory: string): Promise<void> {
  const table = encodeEmptyTable();
  const original = join(directory, "table");
  await writeFile(original, table);

  const numbers = Array.from({ length: MAX_MAPPED_TABLES }, (_, at) => FIRST_TABLE_NUMBER + at);
  for (const number of numbers) {
    await link(original, join(directory, fileName(number, "ldb")));
  }
  await writeFile(join(directory, MANIFEST_FILE), encodeManifest(numbers, table.length));
  await writeFile(join(directory, CURRENT_FILE), `${MANIFEST_FILE}\n`);
}
