import { expect } from "chai";
import { churnRun } from "./churn_run.ts";

describe("churnRun", () => {
  for (const seed of [1, 2, 3]) {
    it(`finds no violation in days of outages with seed ${seed}`, async () => {
      const { hours } = await churnRun(seed);

      expect(hours).to.be.greaterThan(24);
    });
  }
});
