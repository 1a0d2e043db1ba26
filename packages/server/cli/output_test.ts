import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect } from "chai";
import { TEST_TIMEOUT_MS } from "../_test_utils.ts";
import { useNode } from "../http/_test_utils.ts";
import { runDnd, useTemporaryDirectory } from "./_test_utils.ts";

/** Escape, delete, the one-byte CSI, a line separator, and three bidirectional controls. */
const CONTROLS = [..."\u001b\u007f\u009b\u2028\u202e\u2066\u061c"];
const HOSTILE = `a\\${CONTROLS.join("")}z`;

const controlsIn = (text: string) => CONTROLS.filter((control) => text.includes(control));

function runOnTerminal(...args: string[]): Promise<{ stdout: string }> {
  const program = fileURLToPath(new URL("../../bin/dnd.js", import.meta.url));
  const asTerminal = "--import=data:text/javascript,process.stdout.isTTY=true";
  return promisify(execFile)(process.execPath, [asTerminal, program, ...args]);
}

describe("Control characters in the output of the command line", function () {
  this.timeout(TEST_TIMEOUT_MS);
  const api = useNode();
  const directory = useTemporaryDirectory();

  beforeEach(() => api.node.put(HOSTILE, { text: HOSTILE }));

  async function dnd(...args: string[]): Promise<string> {
    const { stdout, stderr } = await runDnd(...args, "--url", `http://${api.address}`);
    expect(controlsIn(stdout + stderr), args[0]).to.deep.equal([]);
    return stdout + stderr;
  }

  it("are escaped in tables, lists and errors", async () => {
    const file = join(directory(), "invalid.ndjson");
    writeFileSync(file, `${JSON.stringify({ key: HOSTILE.repeat(200), value: "1" })}\n`);

    const outputs = await Promise.all([
      dnd("top"),
      dnd("list"),
      dnd("get", `${HOSTILE}/absent`),
      dnd("import", file),
    ]);

    outputs.forEach((output) => expect(output).to.include("\\u202e"));
  });

  it("are escaped in JSON, which still has the same value", async () => {
    const outputs = await Promise.all([
      dnd("top", "--json"),
      dnd("patch", HOSTILE, "{}"),
      dnd("get", `${HOSTILE}/absent`, "--json"),
    ]);

    const [top, patched, error] = outputs.map((output) => JSON.parse(output) as unknown);
    expect(top).to.have.nested.property("writes[0].key", HOSTILE);
    expect(patched).to.deep.equal({ text: HOSTILE });
    expect(error).to.include({ code: "not-found" });
  });

  it("are escaped in an export only if it goes to a terminal", async () => {
    const args = ["export", "--url", `http://${api.address}`];

    const [piped, shown] = await Promise.all([runDnd(...args), runOnTerminal(...args)]);

    expect(piped.stdout).to.include("\u202e");
    expect(controlsIn(shown.stdout)).to.deep.equal([]);

    const file = join(directory(), "export.ndjson");
    writeFileSync(file, shown.stdout);
    expect(await dnd("import", file, "--dry-run")).to.equal("Would import 1 entry\n");
  });

  it("are escaped in a value only if it goes to a terminal", async () => {
    const value = `first\n\t${HOSTILE}`;
    await api.node.put("text", value);
    const args = ["get", "text", "--url", `http://${api.address}`];

    const [piped, shown] = await Promise.all([runDnd(...args), runOnTerminal(...args)]);

    await api.node.delete("text");
    expect(piped.stdout).to.equal(value);
    expect(shown.stdout).to.match(/^first\n\ta/);
    expect(controlsIn(shown.stdout)).to.deep.equal([]);
  });
});
