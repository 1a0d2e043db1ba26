import { expect } from "chai";
import { createSuite } from "../suite.ts";
import { MUTANTS } from "./mutants.ts";
import { checkApplies } from "./run_mutant.ts";

// Running the mutants takes too long for every commit, but a refactoring must not disable one.
describe("Every mutant", () => {
  const mutants = Object.entries(MUTANTS);

  it("applies to the current code", async () => {
    const problems: string[] = [];
    for (const [name, mutant] of mutants) {
      await checkApplies(mutant).catch((error: Error) =>
        problems.push(`${name}: ${error.message}`),
      );
    }

    expect(problems, problems.join("\n")).to.have.length(0);
  });

  it("names a simulation that exists", () => {
    const names = new Set(createSuite().map(({ name }) => name));
    const unknown = mutants.filter(([, { caughtBy }]) => !names.has(caughtBy));

    expect(unknown.map(([name]) => name)).to.deep.equal([]);
  });
});
