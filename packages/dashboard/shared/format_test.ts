import { expect } from "chai";
import { describeDuration, describeTtl, formatBytes } from "./format.ts";

describe("formatBytes()", () => {
  it("uses decimal units and three digits", () => {
    const sizes = [0, 24, 999, 1500, 999_999, 120e9].map(formatBytes);

    expect(sizes).to.deep.equal(["0 B", "24 B", "999 B", "1.50 kB", "1.00 MB", "120 GB"]);
  });
});

describe("describeDuration()", () => {
  it("rounds to the largest unit, and to at least a second", () => {
    const durations = [-5, 12_000, 300_000, 3_599_999 + 1, 30 * 86_400_000].map(describeDuration);

    expect(durations).to.deep.equal(["1 second", "12 seconds", "5 minutes", "1 hour", "30 days"]);
  });
});

describe("describeTtl()", () => {
  it("rounds only to a second", () => {
    const ttls = [5, 3_599_998, 5_400_000, 36 * 3_600_000 + 1000].map(describeTtl);

    expect(ttls).to.deep.equal(["5 ms", "1 hour", "1 hour 30 minutes", "1 day 12 hours 1 second"]);
  });
});
