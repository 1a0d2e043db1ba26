import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import process from "node:process";

/** A commit with the frozen schema. Every later one must share a cluster with it. */
const BASELINE_COMMIT = "df06c22525a4588b3e070b560c5b56a9b3f35c19";
const REPOSITORY = new URL("../../../..", import.meta.url);

/** Returns the baseline's `dnd.js`, from the checkout in `UPGRADE_BASELINE_DIR` or a new build. */
export function prepareBaseline(): string {
  const directory = process.env["UPGRADE_BASELINE_DIR"] ?? buildBaseline();
  if (!existsSync(join(directory, "packages/server/dist/mod.js"))) {
    throw new RangeError(
      `"${directory}" has no build of dnd: run npm run build there, or unset UPGRADE_BASELINE_DIR`,
    );
  }
  return resolve(directory, "packages/server/bin/dnd.js");
}

function buildBaseline(): string {
  const cwd = mkdtempSync(join(tmpdir(), "dnd-baseline-"));
  process.once("exit", () => rmSync(cwd, { recursive: true, force: true }));
  console.log(`Building ${BASELINE_COMMIT}`);

  const archive = join(cwd, "source.tar");
  const gitArgs = ["archive", "--output", archive, BASELINE_COMMIT];
  if (spawnSync("git", gitArgs, { cwd: REPOSITORY, stdio: "inherit" }).status !== 0) {
    throw new RangeError(
      `Cannot read ${BASELINE_COMMIT}: in a shallow clone, run git fetch --unshallow`,
    );
  }

  const options = { cwd, stdio: "inherit" } as const;
  execFileSync("tar", ["-xf", archive], options);
  execFileSync("npm", ["ci", "--no-audit", "--no-fund"], options);
  execFileSync(process.execPath, ["tools/build.mjs", "packages/server"], options);
  return cwd;
}
