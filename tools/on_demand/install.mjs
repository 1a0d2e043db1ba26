// Installs one of the sets of tools in this directory, unless it is up to date. Few targets need
// them, so they are not part of the workspace, and each set has its own lockfile.
//
//     node tools/on_demand/install.mjs typedoc
import { execSync } from "node:child_process";
import { statSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { withLock } from "../lock.mjs";

const name = process.argv[2];
const directory = join(import.meta.dirname, name);

await withLock("installation", () => {
  const locked = statSync(join(directory, "package-lock.json"));
  const installed = statSync(join(directory, "node_modules/.package-lock.json"), {
    throwIfNoEntry: false,
  });
  if (installed !== undefined && installed.mtimeMs >= locked.mtimeMs) {
    return;
  }

  // Peer dependencies, such as TypeScript and nx, resolve to the workspace's own. The settings of
  // an enclosing `npm pack --dry-run` are inherited, and programs parse its standard output.
  console.error(`Installing tools/on_demand/${name}...`);
  execSync("npm ci --legacy-peer-deps --no-dry-run --no-audit --no-fund --prefer-offline", {
    cwd: directory,
    stdio: ["ignore", process.stderr, process.stderr],
  });
});
