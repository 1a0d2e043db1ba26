import { existsSync, readFileSync, readdirSync } from "node:fs";
import { join, resolve } from "node:path";

/** The absolute path of the repository. */
export const ROOT = resolve(import.meta.dirname, "..");

/** Returns the absolute directory and the parsed package.json of each package and tool. */
export function readPackages() {
  return ["packages", "tools"]
    .flatMap((parent) => readdirSync(join(ROOT, parent)).map((name) => join(ROOT, parent, name)))
    .filter((directory) => existsSync(join(directory, "package.json")))
    .map((directory) => ({ directory, manifest: readManifest(directory) }))
    .filter(({ manifest }) => manifest.nx !== undefined);
}

/** Returns the parsed package.json of a directory. */
export function readManifest(directory) {
  return JSON.parse(readFileSync(join(directory, "package.json"), "utf8"));
}
