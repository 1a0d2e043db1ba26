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

/** Packs built packages and returns each tarball's path and file list, by package name. */
export function pack(names, destination) {
  const workspaceArgs = names.flatMap((name) => ["--workspace", name]);
  const flags = ["--json", "--ignore-scripts", "--pack-destination", destination];
  const output = run("npm", ["pack", ...flags, ...workspaceArgs], { cwd: ROOT });
  const results = Object.values(JSON.parse(output));

  return new Map(
    results.map(({ name, filename, files }) => [
      name,
      { path: join(destination, filename), files: files.map((file) => file.path) },
    ]),
  );
}
