// The simulator's command line. It exits with 1 if a simulation fails or a mutant is not caught.
import process from "node:process";
import { MUTANTS } from "./mutation/mutants.ts";
import { runMutant } from "./mutation/run_mutant.ts";
import { createSuite } from "./suite.ts";

const USAGE = `Usage:
  main.js [first seed] [seed count]   Run the scenarios and random runs (default: seeds 1 to 100)
  main.js mutants [part of a name]    Check that the simulator catches each mutant`;

/** Returns whether all simulations passed. */
async function runSuite(args: readonly string[]): Promise<boolean> {
  if (!args.every((arg) => /^\d+$/.test(arg))) {
    console.error(USAGE);
    return false;
  }

  const [firstSeed, seedCount] = args.map(Number);
  const suite = createSuite({ firstSeed, seedCount });
  let passed = 0;

  for (const simulation of suite) {
    try {
      await simulation.run();
      passed++;
    } catch (error) {
      console.error(`FAILED ${simulation.name}:`, error);
    }
  }

  console.log(`${passed} of ${suite.length} simulations passed`);
  return passed === suite.length;
}

/** Returns whether all mutants whose name contains the filter were caught. */
async function runMutants(filter = ""): Promise<boolean> {
  const selected = Object.entries(MUTANTS).filter(([name]) => name.includes(filter));
  if (selected.length === 0) {
    console.error(`No mutant has "${filter}" in its name: see mutation/mutants.ts`);
    return false;
  }

  let caught = 0;
  for (const [name, mutant] of selected) {
    console.log(name);
    const result = await runMutant(mutant);

    switch (result.status) {
      case "caught":
        caught++;
        console.log(`  caught by ${result.caughtBy}: ${result.message}`);
        if (result.caughtBy !== mutant.caughtBy) {
          console.log(`  ${mutant.caughtBy} no longer catches it: update its caughtBy`);
        }
        break;
      case "survived":
        console.log("  SURVIVED: add a scenario that catches it");
        break;
      case "crashed":
        console.log(`  CRASHED: ${result.message}`);
        break;
    }
  }

  console.log(`${caught} of ${selected.length} mutants caught`);
  return caught === selected.length;
}

const args = process.argv.slice(2);
const isSuccess = args[0] === "mutants" ? await runMutants(args[1]) : await runSuite(args);
process.exitCode = isSuccess ? 0 : 1;
