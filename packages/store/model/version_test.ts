import { expect } from "chai";
import { derivedVersion, isVersion, nextVersion, versionTime } from "./version.ts";

describe("derivedVersion", () => {
  const base = nextVersion(5_000);

  it("is greater than its base even if the clock is behind", () => {
    const first = derivedVersion(9_000, base);
    const second = derivedVersion(1_000, first);

    expect([second, first, base].sort()).to.deep.equal([base, first, second]);
  });

  it("loses to an unconditional write that supersedes its base, even one with an earlier time", () => {
    const derived = derivedVersion(9_000, base);
    const written = nextVersion(1_000, base);

    expect([written, derived].sort()).to.deep.equal([derived, written]);
  });
});

describe("versionTime", () => {
  it("returns the time of the last modification", () => {
    const original = nextVersion(5_000);
    const modifiedTwice = derivedVersion(9_000, derivedVersion(7_000, original));

    expect(versionTime(modifiedTwice)).to.equal(9_000);
  });
});

describe("isVersion", () => {
  const stamp = nextVersion(5_000);

  it("accepts only one to three stamps", () => {
    const acceptedCounts = [0, 1, 2, 3, 4].filter((count) => isVersion(stamp.repeat(count)));

    expect(acceptedCounts).to.deep.equal([1, 2, 3]);
  });

  it("rejects a far-future stamp in either position", () => {
    const futureStamp = nextVersion(Date.UTC(2201, 0));

    expect(isVersion(futureStamp + stamp)).to.equal(false);
    expect(isVersion(stamp + futureStamp)).to.equal(false);
  });
});
