import process from "node:process";
import { binOf, buildCommit } from "@dnd/harness";

/** A commit with the frozen schema. Every later one must share a cluster with it. */
const BASELINE_COMMIT = "df06c22525a4588b3e070b560c5b56a9b3f35c19";

/** Returns the baseline's `dnd.js`, from the checkout in `UPGRADE_BASELINE_DIR` or a new build. */
export function prepareBaseline(): string {
  return binOf(process.env["UPGRADE_BASELINE_DIR"] ?? buildCommit(BASELINE_COMMIT));
}
