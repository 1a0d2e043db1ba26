import { expect } from "chai";
import { describeSimulation } from "../_test_utils.ts";
import { churnRun } from "./churn_run.ts";

describeSimulation("churnRun", () => {
  // In seed 12, a repair pass depends on a full repair right after a sweep.
  for (const seed of [1, 2, 12]) {
    it(`finds no violation in days of outages with seed ${seed}`, async () => {
      const { hours } = await churnRun(seed);

      expect(hours).to.be.greaterThan(24);
    });
  }

  it("finds no violation when replaced disks are filled with files", async () => {
    const { installedSnapshots } = await churnRun(2, "files");

    expect(installedSnapshots).to.be.greaterThan(0);
  });
});
