import { describeSimulation } from "../_test_utils.ts";
import { SCENARIOS } from "./mod.ts";
import { runScenario } from "./scenario.ts";

const SEED = 1;

describeSimulation("A cluster", () => {
  for (const scenario of SCENARIOS) {
    it(scenario.title, () => runScenario(scenario, SEED));
  }
});
