import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../workspace.mjs";

const page = readFileSync(join(ROOT, "packages/docs/installation.md"), "utf8");

/** Returns the first code block of the installation page that contains a text. */
export function readDocumentedBlock(text) {
  const blocks = [...page.matchAll(/^```\w+\n(.*?)^```$/gms)].map(([, code]) => code);
  const block = blocks.find((code) => code.includes(text));
  if (block === undefined) {
    throw new Error(`installation.md has no code block that contains "${text}"`);
  }

  return block;
}
