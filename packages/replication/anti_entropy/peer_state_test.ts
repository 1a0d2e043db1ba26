import { DndError } from "@dnd/api";
import { expect } from "chai";
import {
  FRUITLESS_REPAIR_BACKOFF_MS,
  newPeerState,
  nextHistory,
  type PeerState,
  recordFailure,
  recordHeartbeat,
  recordSuccess,
  type RepairHistory,
} from "./peer_state.ts";
import type { PartitionOutcome } from "./session.ts";

const NOW = 1_000;
const LATER = NOW + FRUITLESS_REPAIR_BACKOFF_MS;

describe("PeerState", () => {
  const quick = { hasBacklog: false, durationMs: 0 };
  const EVENTS = {
    match: (state) => recordHeartbeat(state, "identical", NOW),
    mismatch: (state) => recordHeartbeat(state, "different", NOW),
    silence: (state) => recordHeartbeat(state, "no-response", NOW),
    failure: (state) => recordFailure(state, new Error("unreachable")),
    transfer: (state) => recordSuccess(state, [], { ...quick, isRoutine: false }),
    routine: (state) => recordSuccess(state, [], { ...quick, isRoutine: true }),
  } satisfies Record<string, (state: PeerState) => void>;
  const TRANSITIONS: [events: (keyof typeof EVENTS)[], contact: string, agreement: string][] = [
    [["mismatch"], "responding", "never-synced"],
    [["transfer"], "responding", "may-differ"],
    [["match", "transfer"], "responding", "settled"],
    [["match", "mismatch"], "responding", "may-differ"],
    [["match", "silence"], "silent", "settled"],
    [["failure", "silence", "mismatch"], "failing", "never-synced"],
    [["failure", "match"], "responding", "settled"],
    [["failure", "routine"], "responding", "settled"],
  ];

  for (const [events, contact, agreement] of TRANSITIONS) {
    it(`is ${contact} and ${agreement} after ${events.join(", ")}`, () => {
      const state = newPeerState();

      events.forEach((event) => EVENTS[event](state));

      expect([state.contact.kind, state.agreement]).to.deep.equal([contact, agreement]);
    });
  }
});

describe("nextHistory", () => {
  const RECONCILED: PartitionOutcome = {
    status: "reconciled",
    valuesOnly: false,
    hasMovedEntries: false,
    isPeerInSync: true,
    isPeerDraining: false,
  };
  const match = { status: "identical" } as const;
  const mismatch = { status: "deferred" } as const;
  const STEPS: [title: string, RepairHistory, Partial<PartitionOutcome>, RepairHistory][] = [
    ["makes a first mismatch due", {}, mismatch, { dueAt: NOW }],
    ["forgets a mismatch after a match", { dueAt: NOW }, match, { dueAt: undefined }],
    ["stays due after a useful repair", {}, { hasMovedEntries: true }, { dueAt: NOW }],
    ["backs off after a fruitless repair", {}, {}, { dueAt: LATER }],
    ["keeps a backoff after a match", { dueAt: LATER }, match, { dueAt: LATER }],
    ["keeps a backoff after a mismatch", { dueAt: LATER }, mismatch, { dueAt: LATER }],
    ["drops a backoff after a sweep", { dueAt: LATER, yieldingSince: 0 }, mismatch, { dueAt: NOW }],
    [
      "keeps the start of a sweep",
      { yieldingSince: 0 },
      { valuesOnly: true },
      { yieldingSince: 0 },
    ],
    ["forgets a sweep after a full repair", { yieldingSince: 0 }, {}, { yieldingSince: undefined }],
    ["notes a refusal", {}, { status: "refused" }, { wasRefused: true }],
    ["forgets a refusal after a repair", { wasRefused: true }, {}, { wasRefused: false }],
    ["remembers an unreadable key", { wasUnreadable: true }, mismatch, { wasUnreadable: true }],
  ];

  for (const [title, history, outcome, expected] of STEPS) {
    it(title, () => {
      expect(nextHistory(history, { ...RECONCILED, ...outcome }, NOW)).to.include(expected);
    });
  }
});

describe("The timing of repair sessions", () => {
  it("doubles the timeout after each one that is missed, up to a limit", () => {
    const state = newPeerState();
    const timeouts = [1, 2, 3].map(() => {
      recordFailure(state, new DndError("timeout", "Timed out"));
      return state.timeoutMs;
    });
    expect(timeouts).to.deep.equal([10_000, 20_000, 20_000]);
  });

  it("spaces idle sessions by their duration, up to a limit", () => {
    const delays = [100, 60_000].map((durationMs) => {
      const state = newPeerState();
      recordSuccess(state, [], { isRoutine: true, hasBacklog: false, durationMs });
      return state.routineDueAt;
    });
    expect(delays).to.deep.equal([1_000, 10_000]);
  });

  it("doubles the spacing after each idle session, until one has work", () => {
    const state = newPeerState();
    const delays = [false, false, false, false, true, false].map((hasBacklog) => {
      recordSuccess(state, [], { isRoutine: true, hasBacklog, durationMs: 200 });
      return state.routineDueAt;
    });
    expect(delays).to.deep.equal([2_000, 4_000, 8_000, 10_000, 0, 2_000]);
  });

  it("returns to a short spacing after a minute without sessions", () => {
    const state = { ...newPeerState(), spacingMs: 10_000, lastStartedAt: 60_000 };
    recordSuccess(state, [], { isRoutine: true, hasBacklog: false, durationMs: 10 });
    expect(state.routineDueAt).to.equal(60_100);
  });
});
