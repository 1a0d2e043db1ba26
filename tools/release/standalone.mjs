// In the repository, a package links to its neighbours and is installed from the clone. These
// edits make its published files true without the repository.
import { posix } from "node:path";
import process from "node:process";

const RELATIVE_LINK = /(!?)\[([^\]]*)\]\((?!\w+:|#)([^)]+)\)/g;

/** GitHub Actions sets these. Elsewhere the repository has no known address, and gets no links. */
const { GITHUB_SERVER_URL, GITHUB_REPOSITORY, GITHUB_SHA = "HEAD" } = process.env;
const repositoryUrl =
  GITHUB_SERVER_URL && GITHUB_REPOSITORY && `${GITHUB_SERVER_URL}/${GITHUB_REPOSITORY}`;

/** @param directory the package's path in the repository */
export function toStandaloneManifest(original, directory) {
  const manifest = structuredClone(original);
  for (const field of ["scripts", "nx", "devDependencies"]) {
    delete manifest[field];
  }
  // The sources are not published.
  for (const target of Object.values({ ...manifest.exports, ...manifest.imports })) {
    delete target["@dnd/source"];
  }
  if (repositoryUrl) {
    manifest.repository = { type: "git", url: `git+${repositoryUrl}.git`, directory };
  }
  return manifest;
}

const BUILT_CLONE = /from a\s\[built clone\]\(.*?\)/g;

/** The paragraph that tells contributors how to test a package. */
const IN_A_CLONE = /\n^In a clone, (.+\n)+/gm;

/** Replaces the instructions that install a package from the clone. */
function withInstallation(markdown, source) {
  if (source === "npm") {
    return markdown
      .replace(BUILT_CLONE, "from npm")
      .replace(/^npm install .*/gm, (line) => line.replaceAll("~/dnd/packages/", "@dnd/"));
  }
  return markdown
    .replace(BUILT_CLONE, "from its tarball and those packed with it, such as in a folder `vendor`")
    .replace(/^(npm install .*?)~\/dnd\/packages\/.*/gm, "$1./vendor/dnd-*.tgz");
}

/**
 * Rewrites a page at the top of a package, which has the given published files.
 *
 * @param options.source where readers get the package: `npm`, or `tarballs`
 */
export function toStandalonePage(markdown, { directory, files, source }) {
  return withInstallation(markdown.replace(IN_A_CLONE, ""), source).replace(
    RELATIVE_LINK,
    (link, imageMark, text, target) => {
      if (repositoryUrl) {
        const view = imageMark === "" ? "blob" : "raw";
        return `${imageMark}[${text}](${repositoryUrl}/${view}/${GITHUB_SHA}/${posix.join(directory, target)})`;
      }
      if (files.includes(target.split("#")[0])) {
        return link;
      }
      return imageMark === "" ? text : "";
    },
  );
}
