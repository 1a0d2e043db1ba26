import { expect } from "chai";
import type { Mutant } from "./mutant.ts";
import { MUTANTS } from "./mutants.ts";
import { runMutant } from "./run_mutant.ts";

// `npx nx run simulation:mutants` runs all the others.
const mutant = MUTANTS["a bootstrap finishes after syncing with a single replica"] as Mutant;

describe("runMutant", () => {
  it("reports the scenario that catches a mutant", async () => {
    const result = await runMutant(mutant);

    expect(result).to.include({ status: "caught", caughtBy: mutant.caughtBy });
  });

  it("does not count a mutant as caught if its scenario also fails without it", async () => {
    const bug = MUTANTS["a full disk fails all writes of an RPC"] as Mutant;

    const result = await runMutant(bug, { baseline: bug });

    expect(result).to.include({ status: "control-failed", simulation: bug.caughtBy });
  });

  it("does not count a syntax error as caught", async () => {
    const result = await runMutant({ ...mutant, replacement: "}{" });

    expect(result.status).to.equal("crashed");
    expect(result).to.have.property("message").that.includes("SyntaxError");
  });

  it("does not count a mutant that no longer applies as caught", async () => {
    const result = await runMutant({ ...mutant, original: "code that was removed" });

    expect(result.status).to.equal("crashed");
    expect(result).to.have.property("message").that.includes("occurs 0 times");
  });

  it("refuses a mutant whose file no longer exists", async () => {
    const result = await runMutant({ ...mutant, file: "replication/removed.ts" });

    expect(result.status).to.equal("crashed");
  });

  it("refuses a mutant that matches in several places", async () => {
    const result = await runMutant({ ...mutant, original: "const " });

    expect(result.status).to.equal("crashed");
    expect(result).to.have.property("message").that.includes("instead of once");
  });
});
