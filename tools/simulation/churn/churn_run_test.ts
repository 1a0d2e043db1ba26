import { expect } from "chai";
import { describeSimulation } from "../_test_utils.ts";
import { churnRun } from "./churn_run.ts";

describeSimulation("churnRun", () => {
  for (const seed of [1, 2, 12]) {
    it(`finds no violation in days of outages with seed ${seed}`, async () => {
      const { hours } = await churnRun(seed);

      expect(hours).to.be.greaterThan(24);
    });
  }

  it("finds no violation when replaced disks are filled with files", async () => {
    // Whether a run copies files depends on its timing, so add seeds until one has done that.
    let installedSnapshots = 0;
    for (let seed = 4; seed < 10 && installedSnapshots === 0; seed++) {
      ({ installedSnapshots } = await churnRun(seed, "files"));
    }

    expect(installedSnapshots).to.be.greaterThan(0);
  });

  it("purges tombstones in time with seed 3 and files", () => churnRun(3, "files"));
});
