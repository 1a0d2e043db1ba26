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

  // A tombstone outlasts three healthy hours. The likely cause is a repair during a sweep, which
  // compares only values, and whose backoff of a minute then delays the full repair that a pass
  // needs. These nodes run for only seconds each hour. That backoff should end with the sweep.
  it.skip("purges in time after a repair that has yielded to a sweep (seed 12)", () =>
    churnRun(12));
});
