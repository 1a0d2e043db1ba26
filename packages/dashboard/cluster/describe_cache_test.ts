import { expect } from "chai";
import { describeCache } from "./describe_cache.ts";

describe("describeCache", () => {
  const cache = { sizeBytes: 2 ** 20, limitBytes: 2 ** 25, full: false, largeMissRatio: 0.95 };

  it("describes the misses only if they lower the hit rate", () => {
    expect(describeCache({ ...cache, hitRatio: 0.9 })).to.equal(
      "1 of 32 MiB, 90% hits, 95% of misses above 16 KiB",
    );
    expect(describeCache({ ...cache, hitRatio: 0.998 })).to.equal("1 of 32 MiB, 100% hits");
  });
});
