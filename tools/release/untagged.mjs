import { ROOT } from "../workspace.mjs";
import { run } from "./run.mjs";
import { publicPackages } from "./tarballs.mjs";

/** Returns the manifests of the public packages that have never been released. */
export function findUntaggedManifests() {
  return [...publicPackages.values()]
    .map(({ manifest }) => manifest)
    .filter(({ nx }) => run("git", ["tag", "--list", `${nx.name}@*`], { cwd: ROOT }) === "");
}
