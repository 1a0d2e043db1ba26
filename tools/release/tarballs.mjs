import { cpSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ROOT, readPackages } from "../workspace.mjs";
import { run } from "./run.mjs";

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
 * Packs built packages and returns each tarball's path and file list, by package name. The files
 * are copied first, so that the manifests can differ from those in the repository.
 */
export function pack(names, destination, editManifest = (manifest) => manifest) {
  const stage = mkdtempSync(join(tmpdir(), "dnd-stage-"));
  try {
    const workspaceArgs = names.flatMap((name) => ["--workspace", name]);
    for (const { name, files } of npmPack(["--dry-run", ...workspaceArgs], ROOT)) {
      const { directory, manifest } = publicPackages.get(name);
      for (const { path } of files) {
        cpSync(join(directory, path), join(stage, name, path));
      }
      writeFileSync(join(stage, name, "package.json"), JSON.stringify(editManifest(manifest), null, 2));
    }

    const directories = names.map((name) => join(stage, name));
    return new Map(
      npmPack(["--pack-destination", destination, ...directories], stage).map(({ name, filename, files }) => [
        name,
        { path: join(destination, filename), files: files.map((file) => file.path) },
      ]),
    );
  } finally {
    rmSync(stage, { recursive: true, force: true });
  }
}

function npmPack(args, cwd) {
  return Object.values(JSON.parse(run("npm", ["pack", "--json", "--ignore-scripts", ...args], { cwd })));
}
