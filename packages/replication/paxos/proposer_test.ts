import { nextVersion, withBallot } from "@dnd/store/replica";
import { expect } from "chai";
import type { CurrentState } from "./current_state.ts";
import { adoptedResults, mayPrepare, needsAccept, proposalFor, type Round } from "./proposer.ts";
import { BALLOT_LIFETIME_MS } from "./registers.ts";

const NOW = Date.UTC(2026, 0, 1);
const LOW = nextVersion(NOW - 1);
const BALLOT = nextVersion(NOW);
const OLD = nextVersion(NOW - BALLOT_LIFETIME_MS - 1);
const entry = { key: "k", version: withBallot(LOW, BALLOT) };
const STATE: CurrentState = {
  kind: "committed",
  entry,
  hasStoredBase: true,
  attempts: [],
  receipts: undefined,
  partialWrite: undefined,
  intent: undefined,
  hasIntent: false,
  missedResolution: undefined,
};

const own = (ballot: string) => ({ memberId: "self", ballot });
const other = (ballot: string) => ({ memberId: "other", ballot });

function roundAfter(...ballots: string[]): Round<string> {
  const ownAttempts = new Map(ballots.map((ballot) => [ballot, "results"]));
  return { selfId: "self", ballot: BALLOT, ownAttempts };
}

describe("A proposer", () => {
  for (const [name, round, expected] of [
    ["prepares its first attempt", roundAfter(), true],
    ["retries a recent attempt", roundAfter(LOW), true],
    ["gives up once its first attempt may be forgotten", roundAfter(OLD, LOW), false],
  ] as const) {
    it(name, () => {
      expect(mayPrepare(round)).to.equal(expected);
    });
  }

  for (const [name, attempt, expected] of [
    ["recognizes its adopted attempt", own(LOW), "results"],
    ["ignores an attempt of its previous batch", own(OLD), undefined],
    ["ignores another member's attempt", other(LOW), undefined],
  ] as const) {
    it(name, () => {
      expect(adoptedResults(roundAfter(LOW), { ...STATE, attempts: [attempt] })).to.equal(expected);
    });
  }

  for (const [kind, isOpen] of [
    ["absent", false],
    ["written", false],
    ["committed", false],
    ["unfinished", true],
    ["orphaned", true],
  ] as const) {
    it(`needs an Accept ${isOpen ? "always" : "for a change or a retry"} if the state is ${kind}`, () => {
      const current = { ...STATE, kind };

      expect(needsAccept(roundAfter(), current, false)).to.equal(isOpen);
      expect(needsAccept(roundAfter(), current, true)).to.equal(true);
      expect(needsAccept(roundAfter(LOW), current, false)).to.equal(true);
    });
  }

  for (const [name, attempt, hasChanges, attempts] of [
    ["adds its attempt to those of others", other(LOW), true, [other(LOW), own(BALLOT)]],
    ["replaces its earlier attempt", own(LOW), true, [own(BALLOT)]],
    ["lists no new attempt without a change", own(LOW), false, [own(LOW)]],
    ["drops a forgotten attempt", other(OLD), false, []],
  ] as const) {
    it(name, () => {
      const current = { ...STATE, attempts: [attempt] };
      const proposal = proposalFor(
        roundAfter(),
        current,
        { entry, receipts: undefined },
        hasChanges,
      );

      expect(proposal).to.deep.equal({ entry, attempts, receipts: undefined, hasStoredBase: true });
    });
  }
});
