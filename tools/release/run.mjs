import { spawnSync } from "node:child_process";
import { basename } from "node:path";
import process from "node:process";

/** Allows for a build or an installation on a loaded machine. */
const DEFAULT_TIMEOUT_MS = 600_000;

/** Runs a program and returns its standard output. Throws with all its output if it fails. */
export function run(program, args, { cwd, env, timeoutMs = DEFAULT_TIMEOUT_MS }) {
  const result = spawnSync(program, args, {
    cwd,
    env: { ...process.env, ...env },
    encoding: "utf8",
    timeout: timeoutMs,
    maxBuffer: Infinity,
  });

  if (result.status !== 0) {
    const reason = result.error?.message ?? result.signal ?? `exit code ${result.status}`;
    throw new Error(`${basename(program)} failed: ${reason}\n${result.stdout}${result.stderr}`);
  }

  return result.stdout;
}

/** Runs one check and prints what it returns. A failure sets the exit code instead of throwing. */
export function report(title, check) {
  try {
    const detail = check();
    console.log(detail === undefined ? `${title}: ok` : `${title}: ok, ${detail}`);
  } catch (error) {
    console.error(`${title}: ${error.message}`);
    process.exitCode = 1;
  }
}
