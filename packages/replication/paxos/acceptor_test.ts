import { nextVersion } from "@dnd/store/replica";
import { expect } from "chai";
import { accept, checkMessage, EMPTY_VOTE, prepare, promise } from "./acceptor.ts";
import { BALLOT_LIFETIME_MS, toRegister } from "./registers.ts";

const NOW = Date.UTC(2026, 0, 1);
const LOW = nextVersion(NOW - 1);
const BALLOT = nextVersion(NOW);
const HIGH = nextVersion(NOW + 1);
const OLD = nextVersion(NOW - BALLOT_LIFETIME_MS - 1);
const entry = { key: "k", version: LOW };
const proposal = { entry, attempts: [], hasStoredBase: true };

describe("An acceptor", () => {
  const consent = { ...EMPTY_VOTE, highestBallot: BALLOT };
  const refusal = { ...EMPTY_VOTE, highestBallot: HIGH };
  for (const [name, promised, toPrepare, toAccept] of [
    ["consents without a promise", undefined, "promise", consent],
    ["consents after a lower promise", LOW, "promise", consent],
    ["consents to the promised ballot", BALLOT, "promise", consent],
    ["refuses after a higher promise", HIGH, refusal, refusal],
  ] as const) {
    it(name, () => {
      expect(prepare(BALLOT, promised, NOW)).to.deep.equal(toPrepare);
      expect(accept(BALLOT, promised, NOW)).to.deep.equal(toAccept);
    });
  }

  for (const rule of [prepare, accept]) {
    it(`does not ${rule.name} a ballot after its lifetime`, () => {
      expect(rule(OLD, OLD, NOW - 1)).not.to.have.property("abstention");
      expect(rule(OLD, OLD, NOW)).to.have.property("abstention");
    });
  }

  for (const [name, acceptedBallot, highestBallot] of [
    ["lower", LOW, BALLOT],
    ["higher", HIGH, HIGH],
  ] as const) {
    it(`reports a ${name} proposal in its promise`, () => {
      const accepted = toRegister({ key: "k", ballot: acceptedBallot, proposal });
      const vote = promise({ key: "k", ballot: BALLOT }, { accepted, entry, isDiskFull: false });

      expect(vote).to.include({ acceptedBallot, highestBallot, entry });
      expect(vote.accepted?.entry).to.include(entry);
    });
  }

  it("rejects a proposal for another key as invalid input", () => {
    expect(() => checkMessage({ key: "other", ballot: BALLOT, proposal }))
      .to.throw()
      .with.property("code", "invalid-request");
  });
});
