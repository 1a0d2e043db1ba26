import { spawnSync } from "node:child_process";
import process from "node:process";
import { binOf, buildCommit } from "@dnd/harness";

/** Stands in for the latest release until there is one. Never move it to make the check pass. */
const COMMIT_BEFORE_FIRST_RELEASE = "016fa19c75700c65effa340ca1fc6e48319945e3";

/** Returns the baseline's `dnd.js`, from the checkout in `UPGRADE_BASELINE_DIR` or a new build. */
export function prepareBaseline(): string {
  return binOf(process.env["UPGRADE_BASELINE_DIR"] ?? buildCommit(findBaseline()));
}

function findBaseline(): string {
  const args = ["describe", "--tags", "--abbrev=0", "--match", "server@*"];
  const { status, stdout } = spawnSync("git", args, { cwd: import.meta.dirname, encoding: "utf8" });
  return status === 0 ? stdout.trim() : COMMIT_BEFORE_FIRST_RELEASE;
}
