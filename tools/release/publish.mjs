// Publishes the package in the working directory, unless the registry has its version already.
// `nx release publish` runs this for each public package, and passes its own options on.
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { parseArgs } from "node:util";
import { ROOT, readManifest } from "../workspace.mjs";
import { buildOrExit } from "./build.mjs";
import { pack } from "./tarballs.mjs";

const { values } = parseArgs({ strict: false });
const flags = ["registry", "tag", "otp"]
  .filter((name) => values[name] !== undefined)
  .map((name) => `--${name}=${values[name]}`);
if (process.env.NX_DRY_RUN === "true") {
  flags.push("--dry-run");
}

const { name, version } = readManifest(".");
const { stdout } = spawnSync("npm", ["view", `${name}@${version}`, "version", ...flags]);

if (String(stdout).trim() === version) {
  console.log(`Skipped ${name}@${version}, which is already published`);
} else {
  buildOrExit([name]);
  const directory = mkdtempSync(join(tmpdir(), "dnd-publish-"));
  try {
    const { path } = pack([name], directory, { source: "npm" }).get(name);
    const { status } = spawnSync("npm", ["publish", path, ...flags], {
      cwd: ROOT,
      stdio: "inherit",
    });
    process.exitCode = status ?? 1;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
