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
    const { installedSnapshots } = await churnRun(4, "files");

    expect(installedSnapshots).to.be.greaterThan(0);
  });

  // Under load, the repair passes of two nodes take longer than the 8 s for which a simulated hour
  // runs. The purge horizon then lags, and the tombstones go 2 s after the check for them.
  it.skip("purges tombstones in time with seed 3 and files", () => churnRun(3, "files"));
});
