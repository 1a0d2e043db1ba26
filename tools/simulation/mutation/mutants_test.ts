import { readFile } from "node:fs/promises";
import { expect } from "chai";
import { createSuite } from "../suite.ts";
import { MUTANTS } from "./mutants.ts";
import { applyMutant } from "./mutation_loader.ts";

const PACKAGES_DIRECTORY = new URL("../../../../node_modules/@dnd/", import.meta.url);

describe("MUTANTS", () => {
  for (const [name, mutant] of Object.entries(MUTANTS)) {
    it(`"${name}" applies to the current code`, async () => {
      const source = await readFile(new URL(mutant.file, PACKAGES_DIRECTORY), "utf8");

      expect(applyMutant(source, mutant)).not.to.equal(source);
    });
  }

  it("refers only to scenarios and seeds that are in the suite", () => {
    const simulationNames = createSuite().map(({ name }) => name);
    const referencedNames = Object.values(MUTANTS).map(({ caughtBy }) => caughtBy);

    expect(simulationNames).to.include.members(referencedNames);
  });
});

describe("applyMutant", () => {
  it("ignores line breaks and trailing commas", () => {
    const mutant = { file: "a.ts", original: "f(a, b)", replacement: "0", caughtBy: "" };

    expect(applyMutant("x = f(\n  a,\n  b,\n);", mutant)).to.equal("x = 0;");
  });
});
