// Commits and tags the next release. It pushes and publishes nothing, and without new changes it
// does nothing, so a release that has failed later on can be repeated.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT, readManifest } from "../workspace.mjs";
import { run } from "./run.mjs";
import { publicPackages } from "./tarballs.mjs";
import { findUntaggedManifests } from "./untagged.mjs";

const CHART = join(ROOT, "tools/deploy/helm/dnd/Chart.yaml");
const IMAGE_AND_CHART = ["tools/deploy", `:(exclude)${CHART}`];

const git = (...args) => run("git", args, { cwd: ROOT }).trim();
const nx = (...args) => console.log(run("npx", ["nx", ...args], { cwd: ROOT }));
const hasChanges = () => git("status", "--porcelain") !== "";

/** The type `ci` causes no version, so these commits do not call for another release. */
function commitIfChanged(message) {
  if (hasChanges()) {
    git("commit", "--all", "--message", `ci(release): ${message}`);
  }
}

if (hasChanges()) {
  throw new Error("Cannot release: commit or discard the changes that `git status` shows");
}

// This fails if the schema is incompatible with that of the previous release.
nx("run", "protocol:freeze");
commitIfChanged("freeze the schema");

// The first version of a package is the one in its manifest, and its notes are written by hand.
for (const manifest of findUntaggedManifests()) {
  const tag = `${manifest.nx.name}@${manifest.version}`;
  git("tag", "--annotate", tag, "--message", tag);
}
nx("release", "--skip-publish");

// Otherwise a released package could depend on a change that has been published under no version.
for (const { directory } of publicPackages.values()) {
  const manifest = readManifest(directory);
  const tag = `${manifest.nx.name}@${manifest.version}`;
  const paths = manifest.nx.name === "server" ? [directory, ...IMAGE_AND_CHART] : [directory];
  const [changed] = git("diff", "--name-only", tag, "--", ...paths).split("\n");
  if (changed !== "") {
    throw new Error(
      `Cannot release: ${changed} has changed since ${tag}, in a commit that causes no version. ` +
        "Describe the change in the package's CHANGELOG.md, and commit that with the type `fix`",
    );
  }
}

const { version } = readManifest(join(ROOT, "packages/server"));

// The image is built from the lockfile, and nx ignores a commit of an unknown type.
const { types } = JSON.parse(readFileSync(join(ROOT, "nx.json"))).release.conventionalCommits;
const versionedTypes = ["feat", "fix", ...Object.keys(types)];
const ignored = git("log", "--no-merges", "--format=%s", `server@${version}..`, "package-lock.json")
  .split("\n")
  .find((subject) => !versionedTypes.includes(/^(\w+)(\(.+\))?!?: /.exec(subject)?.[1]));
if (ignored) {
  throw new Error(
    `Cannot release: "${ignored}" changes the lockfile, but causes no version of the image. ` +
      "Describe the change in the server's CHANGELOG.md, and commit that with the type `fix`",
  );
}

writeFileSync(
  CHART,
  readFileSync(CHART, "utf8").replace(/^(version|appVersion): .*/gm, `$1: ${version}`),
);
commitIfChanged(`set the chart's version to ${version}`);
