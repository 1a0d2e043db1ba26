// Builds a package, and writes its tarball and those of the @dnd packages that it needs.
//
//     npm run pack -- store ../my-app/vendor
import { mkdirSync } from "node:fs";
import { resolve } from "node:path";
import process from "node:process";
import { buildOrExit } from "./build.mjs";
import { pack, publicPackages, withDependencies } from "./tarballs.mjs";

/**
 * pnpm and Yarn ask the registry for a dependency, even if its tarball is installed beside it. No
 * package manager asks for an optional peer, and all of them find it among the project's packages.
 */
function withSiblingsAsPeers(original) {
  const manifest = structuredClone(original);
  for (const [dependency, range] of Object.entries(manifest.dependencies ?? {})) {
    if (publicPackages.has(dependency)) {
      delete manifest.dependencies[dependency];
      (manifest.peerDependencies ??= {})[dependency] = range;
      (manifest.peerDependenciesMeta ??= {})[dependency] = { optional: true };
    }
  }
  return manifest;
}

const args = process.argv.slice(2);
const [packageArg = "", directoryArg] = args;
const name = packageArg.startsWith("@dnd/") ? packageArg : `@dnd/${packageArg}`;

if (!publicPackages.has(name) || args.length !== 2) {
  const names = [...publicPackages.keys()].map((key) => key.replace("@dnd/", ""));
  console.error(`Expected one package and a directory, but got "${args.join(" ")}"`);
  console.error(`Usage: npm run pack -- <${names.join("|")}> <directory>`);
  process.exit(2);
}

buildOrExit(withDependencies(name));

// npm runs scripts in the repository's root, and INIT_CWD is where the user ran npm.
const destination = resolve(process.env.INIT_CWD ?? ".", directoryArg);
mkdirSync(destination, { recursive: true });

const tarballs = pack(withDependencies(name), destination, { editManifest: withSiblingsAsPeers });
for (const { path } of tarballs.values()) {
  console.log(path);
}
