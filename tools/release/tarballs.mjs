import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { ROOT, readPackages } from "../workspace.mjs";
import { run } from "./run.mjs";
import { toStandaloneManifest, toStandalonePage } from "./standalone.mjs";

/** The packages that are published, by name. */
export const publicPackages = new Map(
  readPackages()
    .filter(({ manifest }) => manifest.private !== true)
    .map((pkg) => [pkg.manifest.name, pkg]),
);

/** Returns the name of a package and of the workspace packages that it needs, transitively. */
export function withDependencies(name) {
  const dependencies = Object.keys(publicPackages.get(name).manifest.dependencies ?? {});
  const workspaceDependencies = dependencies.filter((dependency) => publicPackages.has(dependency));

  return [...new Set([name, ...workspaceDependencies.flatMap(withDependencies)])];
}

/**
 * Copies the published files of built packages, and returns their paths, by package name. Manifests
 * and pages differ from those in the repository.
 *
 * @param targetOf returns the directory for the package of a name
 * @param options.source where the pages tell readers to get the package: `npm`, or `tarballs`
 */
export function copyPackages(
  names,
  targetOf,
  { source = "tarballs", editManifest = (manifest) => manifest } = {},
) {
  const workspaceArgs = names.flatMap((name) => ["--workspace", name]);
  const filesByName = new Map(
    npmPack(["--dry-run", ...workspaceArgs], ROOT).map(({ name, files }) => [
      name,
      files.map(({ path }) => path),
    ]),
  );

  for (const [name, files] of filesByName) {
    copyPackage(name, { files, target: targetOf(name), source, editManifest });
  }
  return filesByName;
}

/**
 * Packs built packages and returns each tarball's path and file list, by package name.
 *
 * @param options those of `copyPackages`
 */
export function pack(names, destination, options) {
  const stage = mkdtempSync(join(tmpdir(), "dnd-stage-"));
  try {
    copyPackages(names, (name) => join(stage, name), options);

    const directories = names.map((name) => join(stage, name));
    return new Map(
      npmPack(["--pack-destination", destination, ...directories], stage).map(
        ({ name, filename, files }) => [
          name,
          { path: join(destination, filename), files: files.map((file) => file.path) },
        ],
      ),
    );
  } finally {
    rmSync(stage, { recursive: true, force: true });
  }
}

function copyPackage(name, { files, target, source, editManifest }) {
  const { directory: root, manifest } = publicPackages.get(name);
  const directory = `packages/${basename(root)}`;
  for (const path of files) {
    cpSync(join(root, path), join(target, path));
  }

  for (const page of files.filter((path) => /^\w+\.md$/.test(path))) {
    const markdown = readFileSync(join(root, page), "utf8");
    writeFileSync(join(target, page), toStandalonePage(markdown, { directory, files, source }));
  }
  const published = editManifest(toStandaloneManifest(manifest, directory));
  writeFileSync(join(target, "package.json"), JSON.stringify(published, null, 2));
}

function npmPack(args, cwd) {
  return Object.values(
    JSON.parse(run("npm", ["pack", "--json", "--ignore-scripts", ...args], { cwd })),
  );
}
