// Runs the compiled tests of one package, silently when all is well. Mocha's own report goes to `.reports/`.
//
//     node tools/test_package.mjs packages/store [mocha options]
//
// A report must exist afterwards: a test that ends the process is a failure, not a silent success.
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, join, resolve } from "node:path";
import process from "node:process";

const [root, ...options] = process.argv.slice(2);
if (root === undefined) throw new TypeError("Cannot test: name a package folder");
const name = basename(resolve(root));
const report = resolve(".reports", `${name}.json`);
mkdirSync(".reports", { recursive: true });
rmSync(report, { force: true });

const env = {
  ...process.env,
  // nx asks its children for colours; programs that tests run would print them too.
  FORCE_COLOR: "0",
  // Tests bring their own certificates. Each of their many processes would read those of the machine first.
  NODE_EXTRA_CA_CERTS: undefined,
};
const mocha = createRequire(import.meta.url).resolve("mocha/bin/mocha.js");
const { status } = spawnSync(
  process.execPath,
  [
    ...["--enable-source-maps", mocha, "--fail-zero", "--forbid-only", "--exit"],
    ...["--timeout", "120000", "--reporter", "json", "--reporter-option", `output=${report}`],
    ...[...options, join(root, "dist/**/*_test.js")],
  ],
  { stdio: ["ignore", "inherit", "inherit"], env },
);
if (!existsSync(report)) {
  console.error(`${name}: the tests ended without a report (exit ${status})`);
  process.exit(1);
}
for (const { fullTitle, err } of JSON.parse(readFileSync(report, "utf8")).failures) {
  console.error(`\n${name}: ${fullTitle}\n${err.stack ?? err.message}`);
}
process.exit(status ?? 1);
