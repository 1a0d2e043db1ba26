// The `prepare` script of the repository, which makes `npm install <git URL>` work.
//
// For that command, npm installs a temporary clone, and packs its root as one package. A package
// cannot contain workspaces, so this script installs the tarballs of the server and the client into
// tools/git_package, which is all that the root packs. It also writes a module for each of their
// entry points, so that `dnd/client/keyv` is `@dnd/client/keyv`.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, posix } from "node:path";
import process from "node:process";
import { ROOT } from "../workspace.mjs";

const PACKAGES = ["@dnd/server", "@dnd/client"];
const TARGET = join(ROOT, "tools/git_package");

// npm also runs this script for every `npm ci`. It sets this variable only in a temporary clone.
if (process.env._PACOTE_NO_PREPARE_ === undefined) {
  process.exit(0);
}

const { buildOrExit } = await import("./build.mjs");
const { run } = await import("./run.mjs");
const { pack, publicPackages, withDependencies } = await import("./tarballs.mjs");

function installTarballs(names) {
  const directory = mkdtempSync(join(tmpdir(), "dnd-git-"));
  try {
    const paths = [...pack(names, directory).values()].map(({ path }) => path);
    // The options of the user's command, such as --global, are inherited through the environment.
    const flags = ["--no-global", "--no-save", "--no-audit", "--no-fund", "--prefer-offline"];
    run("npm", ["install", "--prefix", TARGET, ...flags, ...paths], { cwd: TARGET });
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

async function writeEntryPoint(specifier) {
  const hasDefault = "default" in (await import(specifier));
  const source =
    `export * from "${specifier}";\n` +
    (hasDefault ? `export { default } from "${specifier}";\n` : "");

  const stem = join(TARGET, "dist", specifier.replace("@dnd/", ""));
  mkdirSync(dirname(stem), { recursive: true });
  writeFileSync(`${stem}.js`, source);
  writeFileSync(`${stem}.d.ts`, source);
}

const names = [...new Set(PACKAGES.flatMap(withDependencies))];
buildOrExit(names);
installTarballs(names);

for (const name of PACKAGES) {
  const subpaths = Object.keys(publicPackages.get(name).manifest.exports);
  for (const subpath of subpaths.filter((each) => each !== "./package.json")) {
    await writeEntryPoint(posix.join(name, subpath));
  }
}
