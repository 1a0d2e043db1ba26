// The on-disk format version, which stops a release from misreading another release's data. Rows
// in an unknown layout would look corrupted, and the repair would delete them.
//
// The version is a separate file and not a row, because merely opening a LevelDB database rewrites
// its files. The file is created atomically and before any data. After a crash, a directory is
// therefore either still new or has a complete format file, and data without a format file was not
// written by this release.
//
// Nothing else in a store reveals its version, so no error may suggest writing the file by hand,
// even if it is damaged. A wrong guess would destroy the data.
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { DndError } from "@dnd/api";
import { openFailedError } from "../store_error.ts";
import { replaceFile, TEMPORARY_SUFFIX } from "./atomic_file.ts";
import { LOCK_FILE } from "./directory_lock.ts";
import { readIfExists } from "./durable_files.ts";

/** Covers the row layout, the key hash, the encoding of entries and versions, and the witness. */
const FORMAT_VERSION = 4;

export const FORMAT_FILE = "FORMAT";
const FORMAT_PATTERN = /^dnd-store (\d+)(?: swapping)?\n$/;
const FORMAT_LINE = `dnd-store ${FORMAT_VERSION}\n`;

/** The content of FORMAT during a swap of the files. See `leveldb/snapshots/staged_files.ts`. */
const SWAP_MARKER = `dnd-store ${FORMAT_VERSION} swapping\n`;

/** A directory with only these files is new. Git, the system or an interrupted open left them. */
const FILES_OF_NEW_DIRECTORY = [
  LOCK_FILE,
  FORMAT_FILE + TEMPORARY_SUFFIX,
  ".gitkeep",
  ".keep",
  ".gitignore",
  "lost+found",
  ".snapshot",
  ".DS_Store",
  "Thumbs.db",
  "desktop.ini",
];

/**
 * Checks that a directory is either new or in the supported format. Modifies nothing.
 *
 * @throws {DndError} `unsupported-format` if it is neither; `storage-failed` if it is unreadable
 */
export async function checkFormat(directory: string): Promise<{ isNew: boolean }> {
  const names = await listDirectory(directory);
  if (names.every((name) => FILES_OF_NEW_DIRECTORY.includes(name))) {
    return { isNew: true };
  }

  if (!names.includes(FORMAT_FILE)) {
    throw unsupportedFormatError(directory, `it is not empty and has no ${FORMAT_FILE} file`);
  }

  const content = await readIfExists(join(directory, FORMAT_FILE)).catch((error: unknown) => {
    throw openFailedError(directory, error);
  });
  const version = FORMAT_PATTERN.exec(content?.toString() ?? "")?.[1];
  if (version === undefined) {
    throw unsupportedFormatError(directory, `its ${FORMAT_FILE} file is malformed`);
  }
  if (Number(version) !== FORMAT_VERSION) {
    throw unsupportedFormatError(directory, `it has format version ${version}`);
  }
  return { isNew: false };
}

export async function hasSwapMarker(directory: string): Promise<boolean> {
  return (await readIfExists(join(directory, FORMAT_FILE)))?.toString() === SWAP_MARKER;
}

/**
 * Durably marks a locked directory as having the current format.
 *
 * @throws {DndError} `storage-full` or `storage-failed`
 */
export async function writeFormatFile(
  directory: string,
  { isSwapping = false }: { isSwapping?: boolean } = {},
): Promise<void> {
  try {
    await replaceFile(join(directory, FORMAT_FILE), isSwapping ? SWAP_MARKER : FORMAT_LINE);
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === "ENOSPC") {
      const message = `Cannot create a store in ${directory}: the disk is full`;
      throw new DndError("storage-full", message, { cause });
    }
    throw openFailedError(directory, cause);
  }
}

async function listDirectory(directory: string): Promise<string[]> {
  try {
    return await readdir(directory);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") {
      return [];
    }
    throw openFailedError(directory, error);
  }
}

function unsupportedFormatError(directory: string, reason: string): DndError {
  return new DndError(
    "unsupported-format",
    `Cannot open ${directory}: ${reason}, and this release supports only format version ` +
      `${FORMAT_VERSION}. If another release wrote it, export the data with that release, and ` +
      "import it into a new store or cluster. Otherwise, choose an empty directory or move this " +
      "one away, and restore any data from other replicas or a backup",
  );
}
