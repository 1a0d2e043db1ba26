import { ballotOfRecord, partitionOf, recordKey } from "@dnd/protocol";
import { checkKey, nextVersion } from "@dnd/store/replica";
import { expect } from "chai";
import { findCurrentState } from "./current_state.ts";
import { proposalKey } from "./registers.ts";
import {
  decodeDecision,
  encodeDecision,
  findOutcome,
  outcomeFor,
  patienceFor,
  tombstoneFor,
  resolutionFor,
} from "./transaction.ts";

const NOW = Date.UTC(2030, 0);
const RECORD = recordKey(412, nextVersion(NOW));
const OWN = ballotOfRecord(RECORD);
const LATER = nextVersion(NOW, OWN);
const DECISION = encodeDecision({ keys: [] });

describe("The record of a transaction", () => {
  it("is in the partition that it names, with its registers", () => {
    expect([RECORD, proposalKey(RECORD)].map(partitionOf)).to.deep.equal([412, 412]);
  });

  it("is no key that a client or a decision may use", () => {
    const entry = { key: RECORD, version: OWN };
    const decision = encodeDecision({ keys: [{ key: RECORD, entry, receipts: [] }] });

    expect(() => checkKey(RECORD)).to.throw("reserved");
    expect(() => decodeDecision(decision)).to.throw("reserved");
  });
});

describe("findOutcome", () => {
  const empty = { acceptedBallot: "" };
  const accepted = (ballot: string, decision?: Uint8Array) => ({
    acceptedBallot: ballot,
    accepted: outcomeFor(RECORD, ballot, decision).proposal,
  });
  const ended = (ballot: string) => ({ ...empty, entry: tombstoneFor(RECORD, ballot) });

  for (const [what, votes, decision, hasEnded] of [
    ["an empty record", [empty, empty], undefined, false],
    ["a decision on one replica", [empty, accepted(OWN, DECISION)], DECISION, false],
    ["a decision below an abort", [accepted(LATER), accepted(OWN, DECISION)], undefined, false],
    ["a decision with its tombstone", [ended(OWN), accepted(OWN, DECISION)], DECISION, true],
    ["a decision below a tombstone", [ended(LATER), accepted(OWN, DECISION)], undefined, true],
  ] as const) {
    it(`finds the outcome of ${what}`, () => {
      expect(findOutcome(votes)).to.deep.equal({ decision, hasEnded });
    });
  }
});

describe("resolutionFor", () => {
  it("sorts between its intent and the next ballot", () => {
    const current = findCurrentState([{ acceptedBallot: "" }], {
      confirmedTime: NOW,
      expiryHorizon: 0,
    });

    const { ballot } = resolutionFor({ key: "k", ballot: OWN, current }, undefined);

    expect([LATER, ballot, OWN].sort()).to.deep.equal([OWN, ballot, LATER]);
  });
});

describe("patienceFor", () => {
  const QUICK = { coordinatorId: "a", keyCount: 2, prepareMs: 0, inputBytes: 0, abortCount: 0 };

  it("asks for a short wait, without probes, even if step 1 has taken no time", () => {
    expect(patienceFor(QUICK)).to.deep.equal({ patienceMs: 100 });
  });

  it("lets the coordinator of thousands of keys be silent for longer", () => {
    const slow = { ...QUICK, prepareMs: 1_000 };
    expect(patienceFor(slow).silenceMs).to.equal(400);
    expect(patienceFor({ ...slow, keyCount: 10_000 }).silenceMs).to.equal(4_000);
  });

  it("asks for at most a minute, however many attempts were aborted", () => {
    expect(patienceFor({ ...QUICK, abortCount: 30 }).patienceMs).to.equal(60_000);
  });
});
