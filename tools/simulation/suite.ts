import { backlogRun } from "./backlog/backlog_run.ts";
import { churnRun } from "./churn/churn_run.ts";
import { randomRun } from "./random/random_run.ts";
import { SCENARIOS } from "./scenarios/mod.ts";
import { runScenario } from "./scenarios/scenario.ts";

const RANDOM_RUNS_PER_CHURN_RUN = 4;
const RANDOM_RUNS_PER_BACKLOG_RUN = 7;
const RUNS_PER_RUN_WITH_FILES = 4;

/** One scenario, random run, churn run or backlog run. */
export interface Simulation {
  /**
   * The id of the scenario, `seed <number>`, `churn <number>` or `backlog <number>`. A run with
   * file copies ends in `with files`.
   */
  name: string;
  run(): Promise<unknown>;
}

interface SuiteOptions {
  /** The seed of the scenarios and of the first random run. Default: 1. */
  firstSeed?: number | undefined;
  /** The number of random runs. Default: 100. */
  seedCount?: number | undefined;
}

/** Returns all scenarios, followed by random, churn and backlog runs with consecutive seeds. */
export function createSuite({ firstSeed = 1, seedCount = 100 }: SuiteOptions = {}): Simulation[] {
  const scenarios = SCENARIOS.map((scenario) => ({
    name: scenario.id,
    run: () => runScenario(scenario, firstSeed),
  }));

  const seeds = Array.from({ length: seedCount }, (_, index) => firstSeed + index);
  const randomRuns = seeds.map((seed) => ({ name: `seed ${seed}`, run: () => randomRun(seed) }));
  const churnRuns = seeds
    .slice(0, Math.ceil(seedCount / RANDOM_RUNS_PER_CHURN_RUN))
    .map((seed) => ({ name: `churn ${seed}`, run: () => churnRun(seed) }));
  const backlogRuns = seeds
    .slice(0, Math.ceil(seedCount / RANDOM_RUNS_PER_BACKLOG_RUN))
    .map((seed) => ({ name: `backlog ${seed}`, run: () => backlogRun(seed) }));
  const withFiles = (kind: string, run: typeof randomRun | typeof churnRun, count: number) =>
    seeds
      .slice(0, Math.ceil(count / RUNS_PER_RUN_WITH_FILES))
      .map((seed) => ({ name: `${kind} ${seed} with files`, run: () => run(seed, "files") }));

  return [
    ...scenarios,
    ...randomRuns,
    ...churnRuns,
    ...backlogRuns,
    ...withFiles("seed", randomRun, randomRuns.length),
    ...withFiles("churn", churnRun, churnRuns.length),
  ];
}
