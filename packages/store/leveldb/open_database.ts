import { tmpdir } from "node:os";
import { inspect } from "node:util";
import { DndError, invalidArgument } from "@dnd/api";
import type { Database, DatabaseSnapshots } from "../database.ts";
import { StoreDirectory } from "../directory/store_directory.ts";
import {
  createTemporaryDirectory,
  removeAbandonedDirectories,
} from "../directory/temporary_directory.ts";
import { processMemoryBytes } from "../directory/process_memory.ts";
import type { WitnessStorage } from "../model/position.ts";
import { inUseError, openFailedError } from "../store_error.ts";
import { DiskLevel } from "./disk_level.ts";
import { type Level, rootCause, ROW_ENCODING } from "./level.ts";
import { type DatabaseOptions, LevelDatabase } from "./level_database.ts";
import { maxOpenTablesFor, type Sizes, sizesFor } from "./sizes.ts";
import { measureVolume } from "./space/volume.ts";

export type { Level };
export { openDamagedSnapshot } from "./recovery/damaged_snapshot.ts";
export { isSnapshotFile } from "./snapshots/snapshot_files.ts";

interface OpenOptions extends Pick<DatabaseOptions, "expectedSnapshot"> {
  sync?: boolean;
  /** Whether to keep a reserve file. A restore needs none, as it fails on a full disk anyway. */
  hasReserve?: boolean;
  witness?: WitnessStorage;
  snapshots?: DatabaseSnapshots | undefined;
}

/**
 * Opens the database in a directory, wraps a caller-supplied one, or creates a temporary one.
 * `VersionedMap.open` documents the arguments and the errors.
 */
export async function openDatabase(
  location: string | Level | undefined,
  { sync = true, witness, snapshots, expectedSnapshot, hasReserve = true }: OpenOptions,
): Promise<Database> {
  if (location === undefined) {
    await removeAbandonedDirectories(tmpdir());
    const directory = await createTemporaryDirectory(tmpdir());
    const { level, sizes } = await createLevel(directory.path);
    // Do not sync, because temporary data does not outlive the process.
    return openOrCleanUp(level, { location: { type: "temporary", directory }, sync: false, sizes });
  }

  const isUsable =
    typeof location === "string" ? location !== "" : typeof location?.open === "function";
  if (!isUsable) {
    const expected = "the path of a directory, or an abstract-level database";
    throw invalidArgument(`Cannot open ${inspect(location, { depth: 0 })}: expected ${expected}`);
  }

  if (typeof location !== "string") {
    return openOrCleanUp(location, {
      location: { type: "caller-supplied", witness, snapshots },
      sync,
      sizes: sizesFor(0),
    });
  }

  const directory = await StoreDirectory.open(location);
  const { level, sizes } = await createLevel(directory.path);
  return openOrCleanUp(level, {
    location: { type: "directory", directory },
    sync,
    sizes: hasReserve ? sizes : { ...sizes, maxReserveBytes: 0 },
    expectedSnapshot,
  });
}

async function createLevel(path: string): Promise<{ level: Level; sizes: Sizes }> {
  // If the volume cannot be measured, the smallest sizes are safe.
  const { totalBytes } = await measureVolume(path).catch(() => ({ totalBytes: 0 }));
  const sizes = sizesFor(totalBytes);
  const level = new DiskLevel(path, {
    ...ROW_ENCODING,
    writeBufferSize: sizes.writeBufferBytes,
    maxFileSize: sizes.tableBytes,
    maxOpenFiles: maxOpenTablesFor(sizes, processMemoryBytes()),
  });

  // Close the new ClassicLevel at once, or it would open itself. Opening damaged files can destroy
  // data, so `recovery/file_check.ts` must check them first.
  await level.close();
  return { level, sizes };
}

/** Opens a database, or closes it and throws an error with the path, for the operator. */
async function openOrCleanUp(level: Level, options: DatabaseOptions): Promise<Database> {
  const directory = options.location.type === "directory" ? options.location.directory : undefined;
  const database = new LevelDatabase(level, options);

  try {
    await database.open();
    return database;
  } catch (error) {
    await database.close();
    if (error instanceof DndError) {
      throw error;
    }

    const cause = rootCause(error);
    const name = directory?.path ?? "the store";
    throw cause.code === "LEVEL_LOCKED" ? inUseError(name) : openFailedError(name, cause);
  }
}
