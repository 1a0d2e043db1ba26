import { nextVersion, withBallot } from "@dnd/store/replica";
import { expect } from "chai";
import { BALLOT_LIFETIME_MS, expiryHorizonAt, isCovered } from "./registers.ts";

const NOW = Date.UTC(2026, 0, 1);
const LOW = nextVersion(NOW - 1);
const BALLOT = nextVersion(NOW);
const HIGH = nextVersion(NOW + 1);

describe("isCovered", () => {
  const proposed = { key: "k", version: withBallot(BALLOT, BALLOT) };
  for (const [name, version, expected] of [
    ["the proposal's base", BALLOT, false],
    ["the result of a lower ballot", withBallot(BALLOT, LOW), false],
    ["the proposal's result", proposed.version, true],
    ["a later write", HIGH, true],
    ["a lower version with a higher ballot", withBallot(LOW, HIGH), true],
  ] as const) {
    it(`is ${expected} for ${name}`, () => {
      expect(isCovered(proposed, { key: "k", version })).to.equal(expected);
    });
  }
});

describe("expiryHorizonAt", () => {
  for (const [time, horizon] of [
    [10, 8],
    [10.9, 8],
    [11, 9],
  ] as const) {
    it(`is at ${horizon} lifetimes after ${time}`, () => {
      expect(expiryHorizonAt(time * BALLOT_LIFETIME_MS)).to.equal(horizon * BALLOT_LIFETIME_MS);
    });
  }
});
