// The `prepack` script of every public package. It builds the package, so that `npm pack` never
// produces a tarball whose code is missing or out of date.
import process from "node:process";
import { readManifest } from "../workspace.mjs";
import { buildOrExit } from "./build.mjs";

const { name, nx } = readManifest(".");

if (process.env.npm_command === "publish" && process.env.npm_config_dry_run !== "true") {
  console.error(
    `Cannot publish ${name} from its directory, because its README refers to the repository: ` +
      `run "npx nx release publish --projects ${nx.name}"`,
  );
  process.exit(1);
}
buildOrExit([name]);
