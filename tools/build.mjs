// Builds projects and the projects that they refer to. Without arguments, it builds all of them.
//
//     node tools/build.mjs packages/server
//
// The compiler is incremental, and no other step writes a file that is up to date. A build without
// changes therefore touches nothing, and is safe beside nodes and tests that run from `dist`. This
// is also why nx does not cache builds: it restores a directory by deleting it first.
import { spawnSync } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import process from "node:process";
import { pathToFileURL } from "node:url";
import { convertToCommonJs } from "./commonjs.mjs";
import { withLock } from "./lock.mjs";
import { ROOT, readPackages } from "./workspace.mjs";

const TSC = join(ROOT, "node_modules/@typescript/native/bin/tsc");
const COMMENT_LINE = /^\s*\/\/.*$/gm;
const SOURCE_EXTENSIONS = [".ts", ".tsx", ".js"];
const OUTPUT_EXTENSIONS = [".js", ".d.ts", ".d.ts.map", ".js.map"];

/** Returns a project's directory, preceded by those of the projects that it refers to. */
function withReferences(project) {
  const tsconfig = readFileSync(join(project, "tsconfig.json"), "utf8");
  const { references = [] } = JSON.parse(tsconfig.replace(COMMENT_LINE, ""));
  return [...references.flatMap(({ path }) => withReferences(resolve(project, path))), project];
}

function listFiles(directory) {
  const paths = existsSync(directory) ? readdirSync(directory, { recursive: true }) : [];
  return paths.filter((path) => statSync(join(directory, path)).isFile());
}

/** Removes the output of deleted source files. tsc does not, so a deleted test would still run. */
function removeOrphans(project) {
  const dist = join(project, "dist");

  // Every compiled module has a source map, which distinguishes it from bundled files.
  const orphans = listFiles(dist)
    .filter((path) => path.endsWith(".js.map"))
    .map((path) => path.slice(0, -".js.map".length))
    .filter((stem) => !SOURCE_EXTENSIONS.some((ext) => existsSync(join(project, stem + ext))));

  for (const stem of orphans) {
    // tsc trusts its build info, and would not emit the module again if its source came back.
    rmSync(join(dist, "tsconfig.tsbuildinfo"), { force: true });

    for (const ext of OUTPUT_EXTENSIONS) {
      rmSync(join(dist, stem + ext), { force: true });
    }
  }
}

function compileOrExit(projects) {
  const { status } = spawnSync(process.execPath, [TSC, "--build", ...projects], {
    stdio: "inherit",
  });
  if (status !== 0) {
    process.exit(status ?? 1);
  }
}

/** Makes a directory hold exactly the given files. */
function updateDirectory(directory, files) {
  const obsolete = new Set(listFiles(directory).map((name) => join(directory, name)));

  for (const [name, contents] of files) {
    const path = join(directory, name);
    obsolete.delete(path);

    if (!existsSync(path) || !readFileSync(path).equals(Buffer.from(contents))) {
      // Replace the file atomically, because a running node may be reading it.
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(`${path}.tmp`, contents);
      renameSync(`${path}.tmp`, path);
    }
  }

  for (const path of obsolete) {
    rmSync(path, { force: true });
  }
}

const args = process.argv.slice(2);
const requested =
  args.length > 0 ? args.map((path) => resolve(path)) : readPackages().map((pkg) => pkg.directory);
const projects = [...new Set(requested.flatMap(withReferences))];
const subject = args.length === 1 ? relative(ROOT, requested[0]) : `${projects.length} projects`;

// The quick start runs `server:serve` in three terminals, and nx does not coordinate them. Without
// the lock, one compiler would rewrite files that another terminal's node is already importing.
await withLock("build", async () => {
  const startedAt = performance.now();
  console.log(`Building ${subject}...`);

  projects.forEach(removeOrphans);
  compileOrExit(projects);
  for (const project of projects) {
    if (existsSync(join(project, "bundle.mjs"))) {
      const { bundle } = await import(pathToFileURL(join(project, "bundle.mjs")).href);
      updateDirectory(join(project, "dist/bundle"), await bundle());
    }
    if (dirname(project) === join(ROOT, "packages")) {
      updateDirectory(join(project, "dist/cjs"), await convertToCommonJs(project));
    }
  }

  console.log(`Built in ${((performance.now() - startedAt) / 1000).toFixed(1)} s`);
});
