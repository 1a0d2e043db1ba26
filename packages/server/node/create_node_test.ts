import { execFile } from "node:child_process";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect } from "chai";
import { DEADLINE_MS } from "../_test_utils.ts";
import { useTemporaryDirectory } from "../cli/_test_utils.ts";

const SCRIPT = fileURLToPath(new URL("_test_leaks.ts", import.meta.url));

describe("createNode()", () => {
  const directory = useTemporaryDirectory();

  it("leaves no memory, timer or socket behind after close() or a failed start", async () => {
    const args = ["--expose-gc", SCRIPT, directory()];
    const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: DEADLINE_MS });

    expect(JSON.parse(stdout)).to.deep.equal([]);
  });

  it("refuses to start on a release of Node.js before 26.15", async () => {
    const script = `
      import { createNode } from ${JSON.stringify(import.meta.resolve("./create_node.ts"))};
      Object.defineProperty(process.versions, "node", { value: "26.14.9" });
      await createNode({ ephemeral: true }).then(
        (node) => node.close(),
        (error) => console.log(error.message),
      );`;
    const args = ["--input-type=module", "--eval", script];
    const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: DEADLINE_MS });

    expect(stdout).to.include("Node.js 26.15 or later");
  });
});
