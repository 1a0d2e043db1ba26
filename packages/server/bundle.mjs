// Bundles the commands on keys, such as `dnd get`, which scripts call in loops. Loading their
// hundred modules one by one would take longer than the start of Node.js and the request together.
// The build writes the bundle to dist/bundle, where main.ts finds it.
import { readFileSync } from "node:fs";
import { basename } from "node:path";
import { build } from "esbuild";

const { dependencies } = JSON.parse(readFileSync(new URL("package.json", import.meta.url), "utf8"));

// The license of this dependency of @dnd/api must accompany every copy of its code.
const LICENSE_FILE = new URL("LICENSE", import.meta.resolve("crc-32"));

/**
 * Leaves out the other commands, the module that finds package.json, and the server's libraries.
 */
function resolveExternal({ path }) {
  if (path.startsWith("./commands/") && path !== "./commands/key_value.js") {
    return { path: `../cli/${path.slice("./".length)}`, external: true };
  }
  const isLibrary = path in dependencies && !path.startsWith("@dnd/");
  return isLibrary || path === "../version.js" ? { external: true, sideEffects: false } : undefined;
}

/** Returns the contents of each file, by name. */
export async function bundle() {
  const { outputFiles } = await build({
    absWorkingDir: import.meta.dirname,
    entryPoints: ["dist/cli/run.js"],
    outdir: "dist/bundle",
    bundle: true,
    splitting: true,
    format: "esm",
    platform: "node",
    plugins: [{ name: "external", setup: (to) => to.onResolve({ filter: /./ }, resolveExternal) }],
    footer: { js: `/*! Includes crc-32.\n\n${readFileSync(LICENSE_FILE, "utf8")}*/` },
    write: false,
  });

  return new Map(outputFiles.map(({ path, contents }) => [basename(path), contents]));
}
