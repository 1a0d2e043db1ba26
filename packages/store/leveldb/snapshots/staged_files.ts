// Replaces the files of a closed database with those in its subdirectory `staged`.
//
// One rename cannot do that: the lock belongs to the directory, and the two databases use the same
// file numbers. The swap is therefore redone until it is complete, like a step in a redo log:
//
//  1. Flush the staged files, and replace FORMAT with a marker. This is the commit point.
//  2. Delete the database's files, and hard-link the staged ones in their place.
//  3. Restore FORMAT.
//
// The staged files stay intact until after step 3, so step 2 can start over after any crash.
import { existsSync } from "node:fs";
import { link, mkdir, readdir, rm, unlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { DIGEST_CACHE_FILE } from "../../directory/digest_cache.ts";
import { PRIVATE_DIRECTORY_MODE, syncDirectory, syncFile } from "../../directory/durable_files.ts";
import { hasSwapMarker, writeFormatFile } from "../../directory/format_version.ts";
import { SCRUB_PROGRESS_FILE, STAGED_DIRECTORY } from "../../directory/store_directory.ts";
import { CURRENT_FILE, listByNumber } from "../format/manifest.ts";
import { findFileDamage } from "../recovery/file_check.ts";
import { isDatabaseFile } from "./snapshot_files.ts";

/** The files that a swap deletes besides LevelDB's, because they describe the old rows. */
const DERIVED_FILES = [DIGEST_CACHE_FILE, SCRUB_PROGRESS_FILE];

/** Creates an empty staging directory, and returns its path. Fails without hard links. */
export async function createStagingDirectory(directory: string): Promise<string> {
  const staged = join(directory, STAGED_DIRECTORY);
  await mkdir(staged, PRIVATE_DIRECTORY_MODE);

  try {
    // Try a hard link now, because a swap cannot turn back once it needs them.
    const probe = join(staged, "probe");
    await writeFile(probe, "");
    await link(probe, `${probe}.link`);
    await Promise.all([unlink(probe), unlink(`${probe}.link`)]);
    return staged;
  } catch (error) {
    await removeStagingDirectory(directory);
    throw error;
  }
}

/** Swaps the files of two closed databases. If it fails, call `completeSwap` before any open. */
export async function swapFiles(directory: string): Promise<void> {
  const staged = join(directory, STAGED_DIRECTORY);
  const damage = await findFileDamage(staged, { tableTimeLimitMs: 0 });
  if (damage !== undefined || !existsSync(join(staged, CURRENT_FILE))) {
    throw new Error(`Another program has deleted or changed files in ${staged}`);
  }

  for (const name of await listByNumber(staged, ".log")) {
    await syncFile(join(staged, name));
  }
  await syncDirectory(staged);
  await syncDirectory(directory);

  await writeFormatFile(directory, { isSwapping: true });
  await linkStagedFiles(directory);
}

/** Finishes a swap that has passed its commit point, if there is one. */
export async function completeSwap(directory: string): Promise<void> {
  if (!(await hasSwapMarker(directory))) {
    return;
  }
  if (!existsSync(join(directory, STAGED_DIRECTORY, CURRENT_FILE))) {
    throw new Error(
      `it was installing a snapshot, and its folder "${STAGED_DIRECTORY}" is missing or ` +
        "incomplete. Put the folder back, or delete the store and refill it from other replicas",
    );
  }

  // Flush the marker first, in case that is the step which was interrupted.
  await syncDirectory(directory);
  await linkStagedFiles(directory);
  await removeStagingDirectory(directory);
}

/** Deletes the staged files, unless an unfinished swap needs them. */
export async function removeStagingDirectory(directory: string): Promise<void> {
  const staged = join(directory, STAGED_DIRECTORY);
  if (existsSync(staged) && !(await hasSwapMarker(directory))) {
    // Flush FORMAT first, or a power failure could bring back the marker without the files.
    await syncDirectory(directory);
    await rm(staged, { recursive: true, force: true });
  }
}

async function linkStagedFiles(directory: string): Promise<void> {
  const staged = join(directory, STAGED_DIRECTORY);
  const isReplaced = (name: string) => isDatabaseFile(name) || DERIVED_FILES.includes(name);
  const oldNames = (await readdir(directory)).filter(isReplaced);
  const newNames = (await readdir(staged)).filter(isDatabaseFile);

  await finishAll(oldNames.map((name) => unlink(join(directory, name))));
  await finishAll(newNames.map((name) => link(join(staged, name), join(directory, name))));
  await syncDirectory(directory);
  await writeFormatFile(directory);
}

/** Waits for every step even if one fails, so that none is still running during a retry. */
async function finishAll(steps: Promise<void>[]): Promise<void> {
  await Promise.allSettled(steps);
  await Promise.all(steps);
}
