// Ties the page "Modelling data" to the files that the other tests run.
import { execFile } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { promisify } from "node:util";
import { Cluster, DEADLINE_MS, TEST_TIMEOUT_MS } from "@dnd/harness";
import { expect } from "chai";

const REPOSITORY = join(import.meta.dirname, "../../..");
const PAGE = readFileSync(join(REPOSITORY, "packages/docs/modelling_data.md"), "utf8");
const SET_UP = /^```sh\n(.*?)^```$/ms.exec(PAGE)?.[1] ?? "";

/** Each block starts with its file's name in a comment, in place of the file's header. */
const BLOCKS = [...PAGE.matchAll(/^```typescript\n(.*?)\n(.*?)^```$/gms)].map(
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

  it("runs in a new project that is set up as the page says", async () => {
    await using cluster = new Cluster({ flags: ["--log-level=error"] });
    await cluster.start(1);
    const project = join(cluster.directory, "project");
    mkdirSync(project);
    symlinkSync(REPOSITORY, join(cluster.directory, "dnd"));
    for (const { name, code } of BLOCKS) {
      writeFileSync(join(project, name), code);
    }

    const imports = BLOCKS.map(({ name }) => `--import=./${name}`).join(" ");
    const script = `{ npm init -y\n${SET_UP}} >&2; node ${imports} main.ts; node main.ts`;
    const { stdout } = await promisify(execFile)("bash", ["-ec", script], {
      cwd: project,
      env: {
        PATH: process.env["PATH"],
        HOME: cluster.directory,
        DND_URL: cluster.nodes[0]?.url,
        npm_config_offline: "true",
      },
      timeout: DEADLINE_MS,
    });

    expect(stdout).to.equal("Welcome, Jack\n".repeat(2));
  });
});
