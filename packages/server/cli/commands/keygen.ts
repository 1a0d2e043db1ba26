import { randomBytes } from "node:crypto";
import type { Command } from "commander";
import { print } from "../output/output.ts";

const KEY_BYTES = 32;

/** Registers `dnd keygen`. */
export function register(program: Command): void {
  program
    .command("keygen")
    .description("generate an encryption key for --key-file")
    .addHelpText(
      "after",
      "\nRun umask 077 first, so that other users cannot read a new file.\n\nExample: dnd keygen >> keys",
    )
    .action(() => print(`${randomBytes(KEY_BYTES).toString("base64")}\n`));
}
