// Rehearses a release of the last commit. Nothing leaves this machine, and the repository is not
// changed. `packages` needs only npm, and `image` needs Docker with Compose.
//
//     npx nx run e2e:release-rehearsal [-- packages image]
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { runProgram, select } from "@dnd/harness";
import { ROOT } from "../workspace.mjs";
import { rehearseImage } from "./rehearse_image.mjs";
import { rehearsePackages } from "./rehearse_packages.mjs";
import { run } from "./run.mjs";

const PARTS = [
  { name: "packages", rehearse: rehearsePackages },
  { name: "image", rehearse: rehearseImage },
];

await runProgram(async () => {
  for (const { name, rehearse } of select(PARTS, process.argv.slice(2).join() || undefined)) {
    const tempDir = mkdtempSync(join(tmpdir(), "dnd-rehearsal-"));
    const clone = join(tempDir, "clone");
    try {
      run("git", ["clone", "--quiet", ROOT, clone], { cwd: ROOT });
      run("git", ["remote", "remove", "origin"], { cwd: clone });
      await rehearse({ clone, tempDir });
      console.log(`${name}: ok`);
    } finally {
      rmSync(tempDir, { recursive: true, force: true });
    }
  }
});
