// Ties the page "Modelling data" to the files that the other tests run.
import { execFile } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { promisify } from "node:util";
import { Cluster, DEADLINE_MS, TEST_TIMEOUT_MS } from "@dnd/harness";
import { expect } from "chai";

const PACKAGES = join(import.meta.dirname, "../../../packages");
const PAGE = readFileSync(join(PACKAGES, "docs/modelling_data.md"), "utf8");

/** Each block starts with its file's name in a comment, in place of the file's header. */
const BLOCKS = [...PAGE.matchAll(/^```\w*\n(.*?)\n(.*?)^```$/gms)].map(
  ([, comment = "", code = ""]) => ({ name: comment.replace("// ", ""), code }),
);

describe("The page on modelling data", function () {
  this.timeout(TEST_TIMEOUT_MS);

  it("shows every file of the example, exactly as it is tested", () => {
    const names = readdirSync(import.meta.dirname).filter(
      (name) => !name.includes("_test") && name !== "queue_rate.ts",
    );
    expect(BLOCKS.map(({ name }) => name)).to.have.members(names);

    for (const { name, code } of BLOCKS) {
      const source = readFileSync(join(import.meta.dirname, name), "utf8");
      expect(code, name).to.equal(source.replace(/^(?:\/\/.*\n)+/, ""));
    }
  });

  it("runs in a project that has only @dnd/client", async () => {
    await using cluster = new Cluster({ flags: ["--log-level=error"] });
    await cluster.start(1);
    const project = join(cluster.directory, "project");
    mkdirSync(join(project, "node_modules/@dnd"), { recursive: true });
    symlinkSync(join(PACKAGES, "client"), join(project, "node_modules/@dnd/client"));
    writeFileSync(join(project, "package.json"), JSON.stringify({ type: "module" }));
    for (const { name, code } of BLOCKS) {
      writeFileSync(join(project, name), code);
    }

    const imports = BLOCKS.map(({ name }) => `--import=./${name}`);
    const { stdout } = await promisify(execFile)(process.execPath, [...imports, "main.ts"], {
      cwd: project,
      env: { ...process.env, DND_URL: cluster.nodes[0]?.url },
      timeout: DEADLINE_MS,
    });

    expect(stdout).to.equal("Welcome, Jack\n");
  });
});
