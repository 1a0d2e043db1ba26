import { performance } from "@dnd/async";
import { expect } from "chai";
import { StaticCluster } from "../_test_utils.ts";
import { transferValues } from "./value_transfer.ts";

describe("transferValues", () => {
  it("offers a claimed value again at once, then more slowly, and then gives up", async () => {
    await using _virtualTime = await StaticCluster.create(1);
    const values = [{ key: "video", version: "1", size: 100_000 }];
    const startedAt = performance.now();
    const offerTimes: number[] = [];
    const offer = async () => {
      offerTimes.push(performance.now() - startedAt);
      return { stored: [], wanted: [] };
    };

    const claimed = await transferValues(values, { offer, send: async () => {} });

    expect(claimed).to.deep.equal(values);
    expect(offerTimes[1]).to.be.below(50);
    expect(offerTimes.at(-1)).to.be.within(2_500, 3_500);
  });
});
