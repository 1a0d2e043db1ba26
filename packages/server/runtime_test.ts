import { readFile } from "node:fs/promises";
import { expect } from "chai";
import { findRuntimeProblem } from "./runtime.ts";

describe("findRuntimeProblem", () => {
  for (const [versions, isAccepted] of [
    [{ node: "24.20.0" }, false],
    [{ node: "26.2.0" }, false],
    [{ node: "26.14.9" }, false],
    [{ node: "26.15.0" }, true],
    [{ node: "27.0.0" }, true],
    [{ node: "24.3.0", bun: "1.4.0" }, true],
    [{ node: "24.2.0", deno: "2.7.0" }, true],
  ] as const) {
    it(`${isAccepted ? "accepts" : "refuses"} ${JSON.stringify(versions)}`, () => {
      expect(findRuntimeProblem(versions) === undefined).to.equal(isAccepted);
    });
  }

  it("names the release that the package requires", async () => {
    const manifest = await readFile(new URL("package.json", import.meta.url), "utf8");
    const { engines } = JSON.parse(manifest) as { engines: { node: string } };

    const problem = findRuntimeProblem({ node: "26.0.0" });

    expect(problem).to.include(`Node.js ${engines.node.replace(">=", "")} or later`);
  });
});
