import { expect } from "chai";
import { findHighestRate } from "./rate_search.ts";

const GOOD = { p50Ms: 10, p99Ms: 100, failedCount: 0 };

async function search(
  firstRate: number,
  isMissed: (rate: number) => boolean,
  miss: Partial<typeof GOOD> = { p50Ms: 11 },
) {
  const offer = async (rate: number) => ({ ...GOOD, ...(isMissed(rate) ? miss : {}), rate });
  return (await findHighestRate(offer, firstRate, GOOD))?.rate;
}

describe("findHighestRate", () => {
  it("ends within a step of the limit, from below and from above", async () => {
    for (const firstRate of [200, 1_000, 5_000]) {
      expect(await search(firstRate, (rate) => rate > 1_000)).to.be.within(870, 1_000);
    }
  });

  it("continues after a single slow trial", async () => {
    let count = 0;
    expect(await search(200, (rate) => ++count === 3 || rate > 1_000)).to.be.within(870, 1_000);
  });

  it("rejects a rate with a slow tail or a failure", async () => {
    for (const miss of [{ p99Ms: 101 }, { failedCount: 1 }]) {
      expect(await search(200, (rate) => rate > 1_000, miss)).to.be.within(870, 1_000);
    }
  });

  it("finds nothing if no rate keeps the latency", async () => {
    expect(await search(200, () => true)).to.equal(undefined);
  });
});
