import { closeSync, mkdirSync, openSync } from "node:fs";
import { join } from "node:path";
import { tryLock, waitForLock } from "fs-native-extensions";
import { ROOT } from "./workspace.mjs";

/**
 * Runs an action while no other process in this workspace runs one of the same name. The operating
 * system releases the lock if the process is killed.
 */
export async function withLock(name, action) {
  mkdirSync(join(ROOT, ".nx"), { recursive: true });
  const fd = openSync(join(ROOT, `.nx/${name}.lock`), "a");

  try {
    if (!tryLock(fd)) {
      console.error(`Waiting for another ${name} to finish...`);
      await waitForLock(fd);
    }
    await action();
  } finally {
    closeSync(fd);
  }
}
