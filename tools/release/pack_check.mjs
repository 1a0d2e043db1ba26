// Checks that each public package works as published. It lints the tarball with publint, installs
// it into an empty project, and prints the size of that installation. There it type-checks and runs
// an import of every export, the first example of the README, and the examples in doc comments.
//
//     npm run pack-check [-- packages/<name>...]
//
// Examples that need a server use a node that this script starts.
import { lstatSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join, posix, resolve } from "node:path";
import process from "node:process";
import { ROOT } from "../workspace.mjs";
import { buildOrExit } from "./build.mjs";
import {
  createProject,
  install,
  readDocCommentExamples,
  readReadmeExample,
  runPrograms,
  startNode,
} from "./examples.mjs";
import { report, run } from "./run.mjs";
import { pack, publicPackages, withDependencies } from "./tarballs.mjs";

const PUBLINT = join(ROOT, "tools/on_demand/publint/node_modules/.bin/publint");

/** Tests, test utilities, benchmark code and build state, none of which may be published. */
const DEVELOPMENT_FILE = /_test|\.tsbuildinfo$|(^|\/)(e2e\/|testdata\/|bench[./]|fake_)/;

/** Exports that can be imported only inside a mocha run. */
const MOCHA_ONLY_EXPORTS = new Set(["@dnd/api/contract"]);

/** Lists the published files behind one entry of `exports`, expanding a `*` in its subpath. */
function expandExport([subpath, target], publishedFiles) {
  const pattern = posix.normalize(typeof target === "string" ? target : target.default);
  const [prefix, suffix] = pattern.split("*");

  if (suffix === undefined) {
    return publishedFiles.includes(pattern) ? [{ subpath, file: pattern }] : [];
  }

  return publishedFiles
    .filter((file) => file.startsWith(prefix) && file.endsWith(suffix))
    .map((file) => {
      const wildcard = file.slice(prefix.length, file.length - suffix.length);
      return { subpath: subpath.replace("*", wildcard), file };
    });
}

/** Returns a program that imports each exported module and reads each other exported file. */
function createExportsProgram(manifest, publishedFiles) {
  const lines = ['import { readFileSync } from "node:fs";'];

  for (const entry of Object.entries(manifest.exports)) {
    const exported = expandExport(entry, publishedFiles);
    if (exported.length === 0) {
      throw new Error(`The export "${entry[0]}" matches no file in the tarball`);
    }

    for (const { subpath, file } of exported) {
      const specifier = posix.join(manifest.name, subpath);
      if (!file.endsWith(".js")) {
        lines.push(`readFileSync(new URL(import.meta.resolve("${specifier}")));`);
      } else if (!MOCHA_ONLY_EXPORTS.has(specifier)) {
        // Unlike a bare import, this fails to compile if the module has no type declarations.
        lines.push(`export * as module${lines.length} from "${specifier}";`);
      }
    }
  }

  return lines.join("\n");
}

function lintTarball({ path, files }) {
  const unwanted = files.find((file) => DEVELOPMENT_FILE.test(file));
  if (unwanted !== undefined) {
    throw new Error(`The tarball contains ${unwanted}: exclude it in "files" of package.json`);
  }

  run(PUBLINT, ["run", path, "--strict"], { cwd: ROOT });
}

function describeSize(directory) {
  const stats = readdirSync(directory, { recursive: true }).map((path) =>
    lstatSync(join(directory, path)),
  );
  const megabytes = (sizes) => (sizes.reduce((sum, size) => sum + size, 0) / 1e6).toFixed(1);

  const contents = megabytes(stats.filter((stat) => stat.isFile()).map(({ size }) => size));
  const allocated = megabytes(stats.map(({ blocks }) => blocks * 512));
  return `${contents} MB installed (${allocated} MB on disk)`;
}

/** Checks one package, and throws at the first problem. Returns its size with its dependencies. */
function checkPackage({ directory, manifest }, { tarballs, tempDir, nodeUrl }) {
  const tarball = tarballs.get(manifest.name);
  lintTarball(tarball);

  const programs = [
    createExportsProgram(manifest, tarball.files),
    readReadmeExample(directory),
    ...readDocCommentExamples(directory),
  ];

  const projectDir = join(tempDir, basename(directory));
  const tarballPaths = withDependencies(manifest.name).map((name) => tarballs.get(name).path);
  createProject(projectDir, tarballPaths);
  const size = describeSize(join(projectDir, "node_modules"));

  const peers = Object.entries(manifest.peerDependencies ?? {}).map(
    ([name, range]) => `${name}@${range}`,
  );
  if (peers.length > 0) {
    install(projectDir, peers);
  }

  runPrograms(programs, { projectDir, nodeUrl });
  return size;
}

const requestedDirs = process.argv.slice(2).map((directory) => resolve(directory));
const selected = [...publicPackages.values()].filter(
  ({ directory }) => requestedDirs.length === 0 || requestedDirs.includes(directory),
);

const names = [...new Set(selected.flatMap(({ manifest }) => withDependencies(manifest.name)))];

run(process.execPath, ["tools/on_demand/install.mjs", "publint"], { cwd: ROOT });
buildOrExit([...new Set([...names, "@dnd/server"])]);

const node = await startNode();
const tempDir = mkdtempSync(join(tmpdir(), "dnd-pack-"));
try {
  const tarballs = pack(names, tempDir);

  for (const pkg of selected) {
    report(pkg.manifest.name, () => checkPackage(pkg, { tarballs, tempDir, nodeUrl: node.url }));
  }
} finally {
  node.stop();
  rmSync(tempDir, { recursive: true, force: true });
}
