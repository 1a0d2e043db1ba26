import { expect } from "chai";
import { scrambledZipfian, zipfianRank } from "./zipfian.ts";

const SAMPLE_COUNT = 100_000;

/** Evenly spaced numbers stand in for random ones, so that the frequencies have no noise. */
const UNIFORM_SAMPLES = Array.from({ length: SAMPLE_COUNT }, (_, index) => index / SAMPLE_COUNT);

/** Returns the probability of the `count` most popular ranks, by the definition of Zipf's law. */
function exactShare(count: number): number {
  const weights = Array.from({ length: count }, (_, rank) => 1 / (rank + 1) ** 0.99);
  return weights.reduce((sum, weight) => sum + weight) / 26.469;
}

describe("zipfianRank", () => {
  const ranks = UNIFORM_SAMPLES.map(zipfianRank);
  const shareOf = (count: number) => ranks.filter((rank) => rank < count).length / SAMPLE_COUNT;

  it("gives the two most popular ranks their exact probability", () => {
    expect(shareOf(1)).to.be.closeTo(exactShare(1), 0.0001);
    expect(shareOf(2)).to.be.closeTo(exactShare(2), 0.0001);
  });

  it("approximates Zipf's law for the other ranks", () => {
    for (const count of [10, 1000, 100_000]) {
      expect(shareOf(count), `${count} ranks`).to.be.closeTo(exactShare(count), 0.01);
    }
  });
});

describe("scrambledZipfian", () => {
  it("makes the same records popular as YCSB", () => {
    // YCSB's hashes of 0 and 1 are 6284781860667377211 and 8517097267634966620.
    expect(scrambledZipfian(0, 100_000)).to.equal(77_211);
    expect(scrambledZipfian(0.05, 100_000)).to.equal(66_620);
  });

  it("reaches every record, and nothing else", () => {
    const indexes = new Set(UNIFORM_SAMPLES.map((uniform) => scrambledZipfian(uniform, 100)));

    expect([...indexes]).to.have.members(Array.from({ length: 100 }, (_, index) => index));
  });
});
