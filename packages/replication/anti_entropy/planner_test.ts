import { expect } from "chai";
import { newPeerState, type PeerState } from "./peer_state.ts";
import {
  chooseRoutinePeer,
  type ComparisonFacts,
  MAX_SWEEP_DEFERRAL_MS,
  planRepair,
  type RepairFacts,
  shouldCompare,
} from "./planner.ts";
import type { PartitionPlan } from "./session.ts";

const NOW = MAX_SWEEP_DEFERRAL_MS;
const transfer = { syncWith: new Set(["partner"]), mergesSurvivors: false, awaitsCopy: false };

describe("chooseRoutinePeer", () => {
  const CHOICES: [title: string, peers: Record<string, Partial<PeerState>>, expected?: string][] = [
    ["takes turns", { a: { lastStartedAt: 2 }, b: { lastStartedAt: 1 } }, "b"],
    ["skips a settled peer", { a: { agreement: "settled" }, b: {} }, "b"],
    ["skips a peer that is not due", { a: { routineDueAt: NOW + 1 }, b: {} }, "b"],
    ["skips a peer without shared partitions", { unrelated: {} }],
  ];

  for (const [title, states, expected] of CHOICES) {
    it(title, () => {
      const peers = Object.entries(states).map(([id, state]) => ({
        id,
        state: { ...newPeerState(), ...state },
      }));

      expect(chooseRoutinePeer(peers, (id) => id !== "unrelated", NOW)).to.equal(expected);
    });
  }
});

describe("shouldCompare", () => {
  const IDLE = { transfer: undefined, isLagging: false, isShared: true, isRoutine: false };
  const copy = { ...transfer, awaitsCopy: true };
  const COMPARISONS: [title: string, peerId: string, Partial<ComparisonFacts>, boolean][] = [
    ["a partition outside the peer's turn", "peer", {}, false],
    ["a partition in the peer's turn", "peer", { isRoutine: true }, true],
    ["a partition that is not shared", "peer", { isRoutine: true, isShared: false }, false],
    ["a lagging partition", "peer", { isLagging: true }, true],
    ["a transfer with its partner", "partner", { transfer, isShared: false }, true],
    ["a lagging transfer with another peer", "peer", { transfer, isLagging: true }, false],
    ["a transfer in another peer's turn", "peer", { transfer, isRoutine: true }, true],
    ["a partition that is being copied", "peer", { transfer: copy, isRoutine: true }, false],
  ];

  for (const [title, peerId, facts, expected] of COMPARISONS) {
    it(`${expected ? "compares" : "skips"} ${title}`, () => {
      expect(shouldCompare(peerId, { ...IDLE, ...facts })).to.equal(expected);
    });
  }
});

describe("planRepair", () => {
  const ROUTINE: RepairFacts = {
    transfer: undefined,
    isLagging: false,
    canPull: true,
    isPostponed: false,
    areAllReplicasLive: true,
    agreement: "may-differ",
    history: {},
  };
  const REPAIRS = { isRepairDue: true };
  const WAITS = { isRepairDue: false };
  const YIELDS = { yieldsToSweep: true };
  const IN_FULL = { yieldsToSweep: false };
  const handoff = { transfer, canPull: false };
  const PLANS: [title: string, Partial<RepairFacts>, expected: Partial<PartitionPlan>][] = [
    ["exchanges entries by default", {}, { mode: "exchange" }],
    ["only pushes in a handoff", handoff, { mode: "push" }],
    ["merges survivors", { transfer: { ...transfer, mergesSurvivors: true } }, { mode: "merge" }],
    ["only notes a first mismatch", {}, WAITS],
    ["repairs a second mismatch", { history: { dueAt: NOW } }, REPAIRS],
    ["waits for a backoff", { history: { dueAt: NOW + 1 } }, WAITS],
    ["repairs at once with a new peer", { agreement: "never-synced" }, REPAIRS],
    ["catches up despite a backoff", { isLagging: true, history: { dueAt: NOW + 1 } }, REPAIRS],
    ["does not catch up without disk space", { isLagging: true, canPull: false }, WAITS],
    ["hands off at once", handoff, REPAIRS],
    ["treats a refused handoff as routine", { ...handoff, history: { wasRefused: true } }, WAITS],
    ["bootstraps from a full peer", { transfer, history: { wasRefused: true } }, REPAIRS],
    ["postpones even a transfer for a drain", { transfer, isPostponed: true }, WAITS],
    ["yields to a sweep", { history: { yieldingSince: 1 } }, YIELDS],
    ["stops yielding at the limit", { history: { yieldingSince: 0 } }, IN_FULL],
    ["keeps yielding in a catch-up", { isLagging: true, history: { yieldingSince: 0 } }, YIELDS],
    ["does not yield in a transfer", { transfer }, IN_FULL],
    ["does not yield while a replica is down", { areAllReplicasLive: false }, IN_FULL],
    ["marks unreadable partitions", { history: { wasUnreadable: true } }, { wasUnreadable: true }],
  ];

  for (const [title, facts, expected] of PLANS) {
    it(title, () => {
      expect(planRepair({ ...ROUTINE, ...facts }, NOW)).to.include(expected);
    });
  }
});
