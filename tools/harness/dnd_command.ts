import { execFile } from "node:child_process";
import { join } from "node:path";
import process from "node:process";
import { DND_BIN } from "./node_process.ts";

export interface CommandResult {
  exitCode: number | null;
  stdout: string;
  stderr: string;
}

/** Runs the `dnd` command to completion. */
export function runDnd(...args: string[]): Promise<CommandResult> {
  return new Promise((resolve) => {
    const child = execFile(process.execPath, [DND_BIN, ...args], (_error, stdout, stderr) => {
      resolve({ exitCode: child.exitCode, stdout, stderr });
    });
  });
}

/** Returns the location of the store within a node's data directory. */
export function storePath(dataDir: string): string {
  return join(dataDir, "map");
}
