import { expect } from "chai";
import {
  ballotOf,
  compareVersions,
  derivedVersion,
  isVersion,
  markDegraded,
  nextVersion,
  toSortableDigits,
  versionTime,
  withBallot,
  withoutBallot,
} from "./version.ts";

describe("compareVersions", () => {
  const base = nextVersion(1_000);
  const ballot = nextVersion(9_000);
  const updateAt = (time: number, read = base) => derivedVersion(time, withBallot(read, ballot));
  const write = nextVersion(5_000);
  const degraded = markDegraded(write);

  const CASES: [behaviour: string, winner: string, loser: string][] = [
    ["a degraded write over an absent key", degraded, ""],
    ["a write over a later update that has missed it", write, updateAt(6_000)],
    ["a later update over a degraded write that it has missed", updateAt(6_000), degraded],
    ["a degraded write over an earlier update", degraded, updateAt(4_000)],
    ["an update over the degraded write that it has read", updateAt(0, degraded), degraded],
    [
      "a degraded write over a later round that changed nothing",
      degraded,
      withBallot(base, ballot),
    ],
    ["a degraded write over an earlier write", degraded, base],
    ["a later write over a degraded one", nextVersion(6_000), degraded],
    ["the later of two degraded writes", degraded, markDegraded(base)],
    ["an unmarked copy over its marked twin", write, degraded],
    ["a round that restates a degraded write", withBallot(degraded, ballot), degraded],
  ];

  for (const [behaviour, winner, loser] of CASES) {
    it(`prefers ${behaviour}`, () => {
      expect(compareVersions(winner, loser)).to.be.above(0);
      expect(compareVersions(loser, winner)).to.be.below(0);
      expect(compareVersions(winner, winner)).to.equal(0);
    });
  }
});

describe("markDegraded", () => {
  it("returns a valid version, whose mark is neither a ballot nor visible to clients", () => {
    const version = nextVersion(5_000);
    const marked = markDegraded(version);

    expect(isVersion(marked)).to.equal(true);
    expect(ballotOf(marked)).to.equal("");
    expect(withoutBallot(marked)).to.equal(version);
    expect(versionTime(marked)).to.equal(5_000);
  });
});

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

describe("toSortableDigits", () => {
  it("pads the digits of base 36, on either side of every power up to the latest time", () => {
    const latestTicks = Date.UTC(2200, 0) * 1024;
    const powers = Array.from({ length: 11 }, (_, exponent) => 36 ** exponent);
    const multiple = latestTicks - (latestTicks % 36 ** 5);

    for (const value of [...powers, multiple].flatMap((each) => [each - 1, each, each + 1.5])) {
      expect(toSortableDigits(value, 11)).to.equal(
        Math.floor(value).toString(36).padStart(11, "0"),
      );
    }
  });
});
