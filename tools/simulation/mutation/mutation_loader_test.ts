import { expect } from "chai";
import { applyMutant } from "./mutation_loader.ts";

describe("applyMutant", () => {
  it("ignores line breaks and trailing commas", () => {
    const mutant = { file: "a.ts", original: "f(a, b)", replacement: "0", caughtBy: "" };

    expect(applyMutant("x = f(\n  a,\n  b,\n);", mutant)).to.equal("x = 0;");
  });
});
