import { spawnSync } from "node:child_process";
import process from "node:process";
import { buildCommit } from "@dnd/harness";

/** Stands in for the latest release until there is one. Never move it to make the check pass. */
const COMMIT_BEFORE_FIRST_RELEASE = "a4ab19c4277084d7a9899b07d23ec6f4e557f795";

/** Returns a built checkout of the baseline: the one in `UPGRADE_BASELINE_DIR`, or a new one. */
export function prepareBaseline(): string {
  return process.env["UPGRADE_BASELINE_DIR"] ?? buildCommit(findBaseline());
}

function findBaseline(): string {
  const args = ["describe", "--tags", "--abbrev=0", "--match", "server@*"];
  const { status, stdout } = spawnSync("git", args, { cwd: import.meta.dirname, encoding: "utf8" });
  return status === 0 ? stdout.trim() : COMMIT_BEFORE_FIRST_RELEASE;
}
