// nx runs this before it chooses versions. It would derive the first version of a package from the
// whole history of its development, and so skip 0.1.0.
import process from "node:process";
import { findUntaggedManifests } from "./untagged.mjs";

const names = findUntaggedManifests().map(({ name }) => name);
if (names.length > 0) {
  console.error(
    `Cannot choose the first version of ${names.join(", ")}: run "node tools/release/tag.mjs"`,
  );
  process.exit(1);
}
