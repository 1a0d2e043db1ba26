import { expect } from "chai";
import { createSampler } from "./sampler.ts";

describe("createSampler", () => {
  it("gives up on a measurement that hangs, and does not start another", async () => {
    let startedCount = 0;
    const sample = createSampler(() => new Promise<number>(() => startedCount++));

    const results = await Promise.all([sample(), sample()]);

    expect(results).to.deep.equal([undefined, undefined]);
    expect(startedCount).to.equal(1);
  });

  it("measures again after a failure", async () => {
    let isBroken = true;
    const sample = createSampler(() =>
      isBroken ? Promise.reject(new Error("EIO")) : Promise.resolve(7),
    );
    expect(await sample()).to.equal(undefined);

    isBroken = false;

    expect(await sample()).to.equal(7);
  });
});
