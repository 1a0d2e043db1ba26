// The `prepack` script of every public package. It builds the package, so that `npm pack` and
// `npm publish` never produce a tarball whose code is missing or out of date.
import process from "node:process";
import { buildOrExit } from "./build.mjs";

// `nx release publish` has already run the builds, and publishes several packages at once.
if (process.env.NX_TASK_TARGET_TARGET !== "nx-release-publish") {
  buildOrExit(process.cwd());
}
