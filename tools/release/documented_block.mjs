import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../workspace.mjs";

/** Returns the first code block of a documentation page that contains a text. */
export function readDocumentedBlock(pageName, text) {
  const page = readFileSync(join(ROOT, "packages/docs", pageName), "utf8");
  const blocks = [...page.matchAll(/^```\w+\n(.*?)^```$/gms)].map(([, code]) => code);
  const block = blocks.find((code) => code.includes(text));
  if (block === undefined) {
    throw new Error(`${pageName} has no code block that contains "${text}"`);
  }

  return block;
}
