// Copies an open database without reading its rows, like a checkpoint in RocksDB. Tables never
// change, so hard links preserve them. Logs only grow, so their sizes mark one moment.
//
// Commits pause only while those sizes are read. The files are linked beforehand, and the logs are
// copied afterwards. LevelDB's compactions go on throughout, and may replace files at any time.
//
// The copy is never opened here. That could start a compaction, which would give the rows of a
// damaged table valid checksums.
import { existsSync } from "node:fs";
import { link, readFile, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { DndError } from "@dnd/api";
import { nextIteration, type Pacer } from "@dnd/async";
import { DIGEST_CACHE_FILE, saveDigestCache } from "../../directory/digest_cache.ts";
import { FORMAT_FILE, writeFormatFile } from "../../directory/format_version.ts";
import { WITNESS_FILE } from "../../directory/witness_file.ts";
import type { StorePosition } from "../../model/position.ts";
import {
  CURRENT_FILE,
  listByNumber,
  parseManifest,
  readManifestFile,
  verifyLog,
} from "../format/manifest.ts";
import { verifyTable } from "../format/table.ts";
import { witnessForCopy } from "../recovery/witness.ts";

const STORE_FILES = [FORMAT_FILE, WITNESS_FILE, DIGEST_CACHE_FILE];
const NUMBERED_FILE_PATTERN = /^(\d{1,20}\.(ldb|log)|MANIFEST-\d{1,20})$/;

/** How often to try linking the files while compactions change them. Retries skip linked ones. */
const MAX_ATTEMPTS = 20;

/** A file of the open database is missing, or fails its checksums. */
export class DamagedFileError extends Error {
  readonly isLog: boolean;

  constructor(name: string) {
    super(`the file ${name} is damaged`);
    this.isLog = name.endsWith(".log");
  }
}

/** The files that held all rows at some moment. Later commits append to the last log. */
interface FileSet {
  manifest: { name: string; bytes: Buffer };
  tables: string[];
  logs: string[];
}

/** What must be read while commits are paused. */
export interface Moment {
  position: StorePosition;
  digestCache: Uint8Array;
}

/** Whether a snapshot may have a file of this name. No such name can escape its directory. */
export function isSnapshotFile(name: string): boolean {
  return STORE_FILES.includes(name) || isDatabaseFile(name);
}

/** Whether LevelDB needs a file of this name to find its rows. */
export function isDatabaseFile(name: string): boolean {
  return name === CURRENT_FILE || NUMBERED_FILE_PATTERN.test(name);
}

/**
 * Checks a table, a log or a manifest in short slices. The other files are checked when the
 * snapshot is opened.
 *
 * @throws {DamagedFileError}
 */
export async function verifyFile(name: string, content: Buffer, pacer?: Pacer): Promise<void> {
  if (!NUMBERED_FILE_PATTERN.test(name)) {
    return;
  }

  const slices = name.endsWith(".ldb") ? verifyTable(content) : verifyLog(content);
  const checkSlice = async () => slices.next();
  while (true) {
    const slice = await (pacer?.run(checkSlice) ?? checkSlice());
    if (slice.done === true) {
      return;
    }
    if (!slice.value) {
      throw new DamagedFileError(name);
    }
    await nextIteration();
  }
}

/**
 * Turns an empty directory into a closed store.
 *
 * @param whilePaused calls its argument while no commit runs
 * @throws {DamagedFileError} also the errors of the file system
 */
export async function writeSnapshot(
  source: string,
  target: string,
  whilePaused: (measureLogs: () => Promise<void>) => Promise<Moment>,
): Promise<void> {
  const linked = new Set<string>();
  let files = await linkFiles(source, target, linked);
  let logSizes: number[] = [];

  const { position, digestCache } = await whilePaused(async () => {
    const newestLog = (await listByNumber(source, ".log")).at(-1);
    if (newestLog !== files.logs.at(-1)) {
      files = await linkFiles(source, target, linked);
    }
    logSizes = await Promise.all(
      files.logs.map(async (name) => (await stat(join(target, name))).size),
    );
  });

  const create = (name: string, content: string | Uint8Array) =>
    writeFile(join(target, name), content, { flag: "wx", flush: true });

  for (const [index, name] of files.logs.entries()) {
    const content = (await readFile(join(target, name))).subarray(0, logSizes[index]);
    await verifyFile(name, content);
    // Remove the link first, or the write would go to the log of the open database.
    await rm(join(target, name));
    await create(name, content);
  }
  const needed = new Set([...files.tables, ...files.logs]);
  for (const name of linked.difference(needed)) {
    await rm(join(target, name));
  }

  const witness = witnessForCopy(position);
  await create(files.manifest.name, files.manifest.bytes);
  await create(CURRENT_FILE, `${files.manifest.name}\n`);
  await create(WITNESS_FILE, witness.record);
  await saveDigestCache(target, witness.position, digestCache);
  // Write the format file last, so that the remains of a crash cannot be opened as a store.
  await writeFormatFile(target);
}

/** Links the current files, apart from those in `linked`, and adds their names to that set. */
async function linkFiles(source: string, target: string, linked: Set<string>): Promise<FileSet> {
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const manifest = await readManifestFile(source);
    const { tables, log: oldestLog } = parseManifest(manifest?.bytes ?? Buffer.alloc(0));
    if (manifest === undefined || oldestLog === undefined) {
      throw new DamagedFileError(manifest?.name ?? CURRENT_FILE);
    }
    const isNewer = (name: string) => parseInt(name) > parseInt(oldestLog);
    const logs = [oldestLog, ...(await listByNumber(source, ".log")).filter(isNewer)];

    let missing: string | undefined;
    for (const name of [...logs, ...tables.keys()].filter((name) => !linked.has(name))) {
      if (await linkIfExists(join(source, name), join(target, name))) {
        linked.add(name);
      } else {
        missing = name;
      }
    }

    // Accept the files only if the manifest has not grown. LevelDB extends it before deleting a
    // file, so the set is then complete, and a missing file is damage.
    if ((await stat(join(source, manifest.name))).size === manifest.bytes.length) {
      await verifyFile(manifest.name, manifest.bytes);
      if (missing !== undefined) {
        throw new DamagedFileError(missing);
      }
      return { manifest, tables: [...tables.keys()], logs };
    }
  }
  throw new DndError("not-ready", "Cannot take a snapshot: the files keep changing. Try again");
}

async function linkIfExists(file: string, target: string): Promise<boolean> {
  try {
    await link(file, target);
    return true;
  } catch (error) {
    // Check the source too, because a removed snapshot directory also causes ENOENT.
    if ((error as NodeJS.ErrnoException).code === "ENOENT" && !existsSync(file)) {
      return false;
    }
    throw error;
  }
}
