// Removes the directory of a demo that was killed before it could do so itself. The demo and its
// nodes share the writing end of this process's standard input, so the input ends when the last of
// them has exited, and nothing can write to the directory any more.
import { rm } from "node:fs/promises";
import process from "node:process";
import { text } from "node:stream/consumers";

const [directory] = process.argv.slice(2);
if (directory !== undefined) {
  await text(process.stdin);
  await rm(directory, { recursive: true, force: true });
}
