// Reads the written parts of the reference: rules that no single type, route or option states.
// Their links are relative to the generated page.
import { readFileSync } from "node:fs";

/** Returns a file of the folder `notes` as Markdown. */
export function readNotes(name: "client" | "commands" | "http" | "redis"): string {
  return readFileSync(new URL(`notes/${name}.md`, import.meta.url), "utf8").trim();
}
