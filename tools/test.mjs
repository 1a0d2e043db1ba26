// Builds everything, runs the tests of every package, and ends with `N passed, N failed`, added up from mocha's own
// reports.
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, readdirSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import process from "node:process";

rmSync(".reports", { recursive: true, force: true });
// One compiler for all packages reads the types that they share only once.
const build = spawnSync(process.execPath, ["tools/build.mjs", "."], { stdio: "inherit" });
if (build.status !== 0) {
  console.log("0 passed, 1 failed");
  process.exit(1);
}

const nx = createRequire(import.meta.url).resolve("nx/bin/nx.js");
const { status, stdout } = spawnSync(
  process.execPath,
  [
    nx,
    "run-many",
    "-t",
    "test",
    "--excludeTaskDependencies",
    "--nxBail=false",
    "--outputStyle=static",
  ],
  { stdio: ["ignore", "pipe", "inherit"], encoding: "utf8", maxBuffer: 1 << 30 },
);

const total = { passes: 0, failures: 0, pending: 0 };
for (const name of readdirSync("packages")) {
  if (!existsSync(join("packages", name, "package.json"))) continue;
  const report = join(".reports", `${name}.json`);
  const stats = existsSync(report) ? JSON.parse(readFileSync(report, "utf8")).stats : undefined;
  if (stats === undefined) {
    console.log(`${name}: ran no test`);
    total.failures++;
    continue;
  }
  for (const kind of Object.keys(total)) total[kind] += stats[kind];
}
if (status !== 0) {
  console.log(stdout);
  if (total.failures === 0) total.failures++;
} else {
  // Why something was left out is worth a line, also when all is well.
  for (const line of stdout.split("\n")) if (/skipped: /.test(line)) console.log(line.trim());
}
const skipped = total.pending > 0 ? `, ${total.pending} skipped` : "";
console.log(`${total.passes} passed, ${total.failures} failed${skipped}`);
process.exit(total.failures === 0 ? 0 : 1);
