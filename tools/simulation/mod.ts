/**
 * Deterministic simulation of a dnd cluster: the real store and replication code, on a simulated
 * network and simulated disks, in virtual time.
 *
 * @example Replay a random run and a scenario
 * ```ts
 * import { randomRun, runScenario, SCENARIOS } from "@dnd/simulation";
 *
 * const { acknowledgedWrites } = await randomRun(7);
 * console.log(`Checked ${acknowledgedWrites} writes`);
 *
 * for (const scenario of SCENARIOS.filter(({ id }) => id === "sloppy-write")) {
 *   await runScenario(scenario, 7);
 * }
 * ```
 *
 * @module
 */
export { InvariantViolation } from "./invariant_violation.ts";
export { randomRun, type RunSummary } from "./random/random_run.ts";
export { SCENARIOS } from "./scenarios/mod.ts";
export { runScenario, type Scenario } from "./scenarios/scenario.ts";
