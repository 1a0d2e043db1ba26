import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import type { Mutant } from "./mutant.ts";
import { applyMutant } from "./mutation_loader.ts";

const PROJECTS_DIRECTORY = new URL("../../../../node_modules/@dnd/", import.meta.url);
const CHILD_SCRIPT = fileURLToPath(new URL("mutant_process.js", import.meta.url));

export type MutantResult =
  /** A simulation detected wrong behaviour. */
  | { status: "caught"; caughtBy: string; message: string }
  /** All simulations passed. */
  | { status: "survived" }
  /** The mutated code could not be loaded or run, which says nothing about the simulator. */
  | { status: "crashed"; message: string };

/**
 * Runs simulations against a mutant until one of them catches it. This takes a child process,
 * because modules that are already loaded cannot be mutated.
 */
export async function runMutant(mutant: Mutant): Promise<MutantResult> {
  try {
    // The loader would never see a file that has moved, and its mutant would seem to survive.
    applyMutant(await readFile(new URL(mutant.file, PROJECTS_DIRECTORY), "utf8"), mutant);

    const args = [CHILD_SCRIPT, JSON.stringify(mutant)];
    const { stdout } = await promisify(execFile)(process.execPath, args);
    return JSON.parse(stdout) as MutantResult;
  } catch (error) {
    return { status: "crashed", message: (error as Error).message };
  }
}
