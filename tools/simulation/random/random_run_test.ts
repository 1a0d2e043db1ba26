import { expect } from "chai";
import { describeSimulation } from "../_test_utils.ts";
import { randomRun } from "./random_run.ts";

describeSimulation("randomRun", () => {
  it("finds no violation up to the first run that replaces a member", async () => {
    let replacedMembers = 0;
    for (let seed = 1; seed <= 20 && replacedMembers === 0; seed++) {
      const summary = await randomRun(seed);
      expect(summary.acknowledgedWrites).to.be.greaterThan(0);
      replacedMembers = summary.replacedMembers;
    }

    expect(replacedMembers).to.be.greaterThan(0);
  });

  it("repeats the same run for the same seed", async () => {
    const first = await randomRun(3);
    const second = await randomRun(3);

    expect(second).to.deep.equal(first);
  });
});
