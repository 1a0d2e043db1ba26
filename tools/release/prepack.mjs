// The `prepack` script of every public package. It builds the package, so that `npm pack` and
// `npm publish` never produce a tarball whose code is missing or out of date.
import { readManifest } from "../workspace.mjs";
import { buildOrExit } from "./build.mjs";

buildOrExit([readManifest(".").name]);
