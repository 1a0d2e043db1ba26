import { expect } from "chai";
import { describeSimulation } from "../_test_utils.ts";
import { churnRun } from "./churn_run.ts";

describeSimulation("churnRun", () => {
  for (const seed of [1, 2, 3]) {
    it(`finds no violation in days of outages with seed ${seed}`, async () => {
      const { hours } = await churnRun(seed);

      expect(hours).to.be.greaterThan(24);
    });
  }
});
