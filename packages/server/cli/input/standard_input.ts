// The one rule for every command that takes input: `-` is standard input, and so is an omitted
// argument, unless standard input is a terminal.
import { createReadStream, statSync } from "node:fs";
import process from "node:process";
import type { Readable } from "node:stream";
import { invalidArgument } from "@dnd/api";

/** `/dev/stdin` cannot be opened if it is a socket, which is what a Node.js parent provides. */
const NAMES = ["-", "/dev/stdin"];

export function isStandardInput(file: string): boolean {
  return NAMES.includes(file);
}

/** Opens a file, or standard input. */
export function openInput(file: string, options?: { highWaterMark: number }): Readable {
  if (isStandardInput(file)) {
    return process.stdin;
  }
  // The system's error for reading a directory does not name it.
  if (statSync(file).isDirectory()) {
    throw invalidArgument(`Cannot use the file ${file}: it is a directory`);
  }
  return createReadStream(file, options);
}

/**
 * Returns the argument that stands for an omitted one.
 *
 * @param subject what the error calls the argument, such as `value`
 * @throws {DndError} `invalid-argument` on a terminal, where the command would seem to hang
 */
export function defaultToStandardInput(subject: string): "-" {
  if (process.stdin.isTTY) {
    throw invalidArgument(
      `The ${subject} is missing. Pass it as an argument, or pass - to read from the terminal`,
    );
  }
  return "-";
}
