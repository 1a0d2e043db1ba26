import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { expect } from "chai";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));

const FAILING_SUITE = `
  const fail = () => require("node:assert").deepStrictEqual(new BigUint64Array(1), undefined);
  it("passes", () => {});
  it("compares digests", fail);
  describe("A suite", () => {
    before("prepares digests", fail);
    it("does not run", () => {});
  });`;

describe("A parallel test run", () => {
  let directory: string;
  before(() => (directory = mkdtempSync(join(tmpdir(), "dnd-test-runner-"))));
  after(() => rmSync(directory, { recursive: true }));

  it("names the tests and hooks whose errors contain a bigint", () => {
    const file = join(directory, "failing.cjs");
    writeFileSync(file, FAILING_SUITE);

    const args = ["node_modules/mocha/bin/mocha.js", "--parallel", file];
    const options = { cwd: ROOT, encoding: "utf8", timeout: 60_000 } as const;
    const { stdout } = spawnSync(process.execPath, args, options);

    expect(stdout).to.include("FAILED compares digests");
    expect(stdout).to.match(/FAILED .*prepares digests/);
    expect(stdout).to.include("1 passed, 2 failed");
  });
});
