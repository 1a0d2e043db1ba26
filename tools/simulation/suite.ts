import { randomRun } from "./random/random_run.ts";
import { SCENARIOS } from "./scenarios/mod.ts";
import { runScenario } from "./scenarios/scenario.ts";

/** One scenario or random run. */
export interface Simulation {
  /** The id of the scenario, or `seed <number>`. */
  name: string;
  run(): Promise<unknown>;
}

interface SuiteOptions {
  /** The seed of the scenarios and of the first random run. Default: 1. */
  firstSeed?: number | undefined;
  /** The number of random runs. Default: 100. */
  seedCount?: number | undefined;
}

/** Returns all scenarios, followed by random runs with consecutive seeds. */
export function createSuite({ firstSeed = 1, seedCount = 100 }: SuiteOptions = {}): Simulation[] {
  const scenarios = SCENARIOS.map((scenario) => ({
    name: scenario.id,
    run: () => runScenario(scenario, firstSeed),
  }));

  const seeds = Array.from({ length: seedCount }, (_, index) => firstSeed + index);
  const randomRuns = seeds.map((seed) => ({ name: `seed ${seed}`, run: () => randomRun(seed) }));

  return [...scenarios, ...randomRuns];
}
