// Publishes the package in the working directory, unless the registry has its version already.
// `nx release publish` runs this for each public package, and passes its own options on.
import { spawnSync } from "node:child_process";
import process from "node:process";
import { parseArgs } from "node:util";
import { readManifest } from "../workspace.mjs";

const { values } = parseArgs({ strict: false });
const flags = ["registry", "tag", "otp", "access"]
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
  process.exitCode = spawnSync("npm", ["publish", ...flags], { stdio: "inherit" }).status ?? 1;
}
