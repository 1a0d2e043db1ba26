import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { ROOT } from "../workspace.mjs";
import { publicPackages } from "./tarballs.mjs";

/** Builds packages as they are published. Exits the process if that fails. */
export function buildOrExit(names) {
  if (!existsSync(join(ROOT, "node_modules/nx"))) {
    console.error(`Cannot build ${names.join(", ")}: run "npm ci" in ${ROOT} first`);
    process.exit(1);
  }

  if (names.includes("@dnd/docs")) {
    runOrExit("tools/on_demand/install.mjs", "typedoc");
    runOrExit("tools/on_demand/typedoc/generate_api.mjs");
  }
  runOrExit("tools/build.mjs", ...names.map((name) => publicPackages.get(name).directory));
}

function runOrExit(...args) {
  // The log goes to standard error, because programs parse the output of `npm pack --json`.
  const { status } = spawnSync(process.execPath, args, {
    cwd: ROOT,
    stdio: ["ignore", process.stderr, process.stderr],
  });
  if (status !== 0) {
    process.exit(status ?? 1);
  }
}
