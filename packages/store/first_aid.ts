// With some damaged files LevelDB does not fail, but ends the process, and so it would again and again. So a file in the folder counts how
// often it was opened and not closed. After the third time in a row another process tries whether the database can be used.
import { execFile, type ExecFileException } from "node:child_process";
import { appendFile, rename, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { StoreError } from "./store_error.ts";

const SCRIPT = fileURLToPath(new URL("merge_all.js", import.meta.url));
const TRIAL_MS = 60_000;

/** How LevelDB ends a process: it finds that something cannot be, or the disk does not give what it maps into memory. */
const DEADLY = ["SIGABRT", "SIGBUS", "SIGSEGV"];
const TIMES = 3;

/** Has a byte for each time. */
const counterOf = (folder: string): string => join(folder, "unclosed");

/**
 * Looks after a folder that is about to be opened.
 *
 * @param hasCopies whether to move it away if its files are beyond repair
 * @returns whether it did
 * @throws {StoreError} `damaged` if it may not
 */
export async function beforeOpening(folder: string, hasCopies: boolean): Promise<boolean> {
  const counter = counterOf(folder);
  const isSuspect = (await stat(counter).catch(() => undefined))?.size === TIMES;
  // Who does not want to wait for the trial may end this process: the next one is not to try again.
  if (isSuspect) await afterClosing(folder);
  const isDamaged = isSuspect && (await endsProcess(folder));
  if (isDamaged && !hasCopies) {
    await writeFile(counter, ".".repeat(TIMES));
    const why = "its files are damaged beyond repair. Move the folder away";
    throw new StoreError("damaged", `Cannot open ${folder}: ${why}`);
  }
  if (isDamaged) await moveAway(folder);
  // A new folder is not there yet, and a full disk has no room for this.
  await appendFile(counter, ".").catch(() => undefined);
  return isDamaged;
}

export const afterClosing = (folder: string): Promise<void> =>
  rm(counterOf(folder), { force: true });

/** Makes way for an empty database. */
export async function moveAway(folder: string): Promise<void> {
  await rm(`${folder}-damaged`, { recursive: true, force: true });
  await rename(folder, `${folder}-damaged`);
}

function endsProcess(folder: string): Promise<boolean> {
  return new Promise((resolve) => {
    const done = (error: ExecFileException | null) => resolve(DEADLY.includes(`${error?.signal}`));
    execFile(process.execPath, [SCRIPT, folder], { timeout: TRIAL_MS }, done);
  });
}
