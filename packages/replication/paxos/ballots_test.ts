import { nextVersion, withBallot } from "@dnd/store/replica";
import { expect } from "chai";
import { backoffAfter, highestStamp } from "./ballots.ts";

const NOW = Date.UTC(2026, 0, 1);
const LOW = nextVersion(NOW - 1);
const BALLOT = nextVersion(NOW);
const HIGH = nextVersion(NOW + 1);

describe("highestStamp", () => {
  for (const [name, highestBallot, version, expected] of [
    ["finds a higher promise", HIGH, LOW, HIGH],
    ["finds a higher ballot in an entry", BALLOT, withBallot(LOW, HIGH), HIGH],
    ["ignores an entry's first stamp", BALLOT, HIGH, BALLOT],
  ] as const) {
    it(name, () => {
      const vote = { highestBallot, entry: { key: "k", version } };

      expect(highestStamp([{ highestBallot: BALLOT }, vote])).to.equal(expected);
    });
  }
});

describe("backoffAfter", () => {
  const first = {
    highest: BALLOT,
    conflicts: 1,
    roundMs: 10,
    prepareMs: 0,
    earliest: NOW,
    latest: NOW,
  };
  const ahead = nextVersion(NOW + 50);
  for (const [name, conflict, leadMs, competitorMs, windowMs] of [
    ["only waits at random after the first conflict", {}, 0, 0, 120],
    ["reserves after repeated conflicts", { conflicts: 4 }, 10, 0, 30],
    ["caps the reservation and the window", { conflicts: 4, roundMs: 9_000 }, 1_000, 0, 500],
    ["waits for a round after a refused Accept", { prepareMs: 7 }, 0, 6, 120],
    ["waits longer after two slow Prepares", { prepareMs: 9, earlierPrepareMs: 8 }, 0, 16, 120],
    ["waits for a reservation", { highest: ahead }, 0, 50, 120],
    ["adopts a skew", { highest: ahead, latest: NOW + 50 }, 50, 0, 120],
    ["does not wait for a wrong clock", { highest: nextVersion(NOW + 5_000) }, 5_000, 0, 120],
  ] as const) {
    it(name, () => {
      expect(backoffAfter({ ...first, ...conflict })).to.deep.equal({
        leadMs,
        competitorMs,
        windowMs,
      });
    });
  }
});
