// Removes the directory of a demo that was killed before it could do so itself. The demo holds the
// writing end of this process's standard input, so the input ends when the demo has exited.
import { rm } from "node:fs/promises";
import process from "node:process";
import { text } from "node:stream/consumers";
import { setTimeout } from "node:timers/promises";

/** The nodes end as soon as they notice that the demo has, and may write files until then. */
const NODE_EXIT_DELAY_MS = 2_000;

const [directory] = process.argv.slice(2);
if (directory !== undefined) {
  await text(process.stdin);
  await setTimeout(NODE_EXIT_DELAY_MS);
  await rm(directory, { recursive: true, force: true, maxRetries: 5 });
}
