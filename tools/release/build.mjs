import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { ROOT, readManifest } from "../workspace.mjs";

/** Builds a package and its dependencies. Exits the process if that fails. */
export function buildOrExit(directory) {
  const { name, nx } = readManifest(directory);
  const nxDir = join(ROOT, "node_modules/nx");
  if (!existsSync(nxDir)) {
    console.error(`Cannot build ${name}: run "npm ci" in ${ROOT} first`);
    process.exit(1);
  }

  // The log goes to standard error, because programs parse the output of `npm pack --json`.
  const args = [join(nxDir, readManifest(nxDir).bin.nx), "run", `${nx.name}:build`];
  const { status } = spawnSync(process.execPath, args, {
    cwd: ROOT,
    stdio: ["ignore", process.stderr, process.stderr],
  });
  if (status !== 0) {
    process.exit(status ?? 1);
  }
}
