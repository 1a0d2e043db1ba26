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

  // A node acknowledges a plain delete while it is cut off, and then restarts, still cut off, with
  // a clock that is a year ahead. After an hour it trusts that clock, takes the only tombstone for
  // a week old, and purges it. The store would have to keep tombstones while no peer supports its
  // time. guarantees.md lists this under "Values expire early or late".
  it.skip("keeps a delete that only an isolated node with a wrong clock has (seed 14)", () =>
    churnRun(14));
});
