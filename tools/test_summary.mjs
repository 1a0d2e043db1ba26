// Runs the command that tests all packages, then adds up the reports of tools/mocha_reporter.cjs.
// It lists the skipped and failed tests, and ends with `N passed, N failed[, N skipped]`.
//
//     node tools/test_summary.mjs nx run-many -t test
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { ROOT, readPackages } from "./workspace.mjs";

const REPORTS_DIR = join(ROOT, ".reports/tests");

/** Reads a package's report. A missing or empty report counts as one failure. */
function readReport(project) {
  const path = join(REPORTS_DIR, `${project}.json`);
  const report = existsSync(path)
    ? JSON.parse(readFileSync(path, "utf8"))
    : { passed: 0, failed: [], skipped: [] };

  if (report.passed + report.failed.length + report.skipped.length === 0) {
    report.failed.push({
      title: "no test results",
      error: "The build failed, the test process died, or the package has no tests. See above.",
    });
  }

  return report;
}

rmSync(REPORTS_DIR, { recursive: true, force: true });

const [command, ...args] = process.argv.slice(2);
const run = spawnSync(command, args, { stdio: "inherit" });

let passed = 0;
const skipped = [];
const failed = [];
for (const { manifest } of readPackages()) {
  if (manifest.nx.targets.test === undefined) {
    continue;
  }

  const project = manifest.nx.name;
  const report = readReport(project);

  passed += report.passed;
  skipped.push(...report.skipped.map((title) => `SKIPPED ${project}: ${title}`));
  failed.push(
    ...report.failed.map(({ title, error }) => `FAILED ${project}: ${title}\n${error}\n`),
  );
}

if (run.status !== 0 && failed.length === 0) {
  const reason = run.error?.message ?? run.signal ?? `exit code ${run.status}`;
  failed.push(`FAILED ${command}: ${reason}, although no test failed. See above.\n`);
}

for (const line of [...skipped, ...failed]) {
  console.log(line);
}

const skippedSuffix = skipped.length > 0 ? `, ${skipped.length} skipped` : "";
console.log(`${passed} passed, ${failed.length} failed${skippedSuffix}`);
process.exitCode = failed.length === 0 ? 0 : 1;
