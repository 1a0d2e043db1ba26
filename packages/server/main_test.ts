import { spawnSync } from "node:child_process";
import { once } from "node:events";
import process from "node:process";
import { expect } from "chai";
import { DEADLINE_MS } from "./_test_utils.ts";
import { PROGRAM, spawnDnd } from "./cli/_test_utils.ts";

describe("the dnd command", () => {
  it("refuses to run on a release of Node.js before 26.15", () => {
    const downgrade = `data:text/javascript,Object.defineProperty(process.versions, "node", { value: "26.14.9" })`;

    const { status, stderr } = spawnSync(
      process.execPath,
      ["--import", downgrade, PROGRAM, "--version"],
      { encoding: "utf8", timeout: DEADLINE_MS },
    );

    expect(stderr).to.include("Node.js 26.15 or later");
    expect(status).to.equal(2);
  });

  it("stops a node gracefully if a parent process forwards a signal too @slow", async () => {
    const { child, result } = spawnDnd("--ephemeral", "--port=0", "--server-port=off");
    await once(child.stdout, "data");

    // The kernel would merge two pending signals of one kind.
    child.kill("SIGINT");
    child.kill("SIGTERM");

    expect(await result).to.include({ exitCode: 0 });
  });
});
