import type { Entry } from "@dnd/protocol";
import {
  ballotOf,
  derivedVersion,
  markDegraded,
  nextVersion,
  TOMBSTONE_GRACE_MS,
  withBallot,
} from "@dnd/store/replica";
import { expect } from "chai";
import { type CurrentState, findCurrentState } from "./current_state.ts";

const NOW = Date.UTC(2026, 0, 1);
const RECENTLY = NOW - 1_000;
const LONG_AGO = NOW - 2 * TOMBSTONE_GRACE_MS;
const TIMES = { confirmedTime: NOW, expiryHorizon: NOW - 600_000 };

function writtenAt(time: number): Entry {
  return { key: "k", version: nextVersion(time), value: Uint8Array.of(1) };
}

function updatedAt(time: number, base: Entry): Entry {
  return { ...base, version: derivedVersion(time, withBallot(base.version, nextVersion(time))) };
}

function vote(entry?: Entry, proposed?: Entry, { hasStoredBase = true } = {}) {
  const accepted = proposed && { entry: proposed, attempts: [], hasStoredBase };
  return { entry, accepted, acceptedBallot: ballotOf(proposed?.version ?? "") };
}

const write = writtenAt(LONG_AGO);
const laterWrite = writtenAt(LONG_AGO + 2);
const overdueTombstone = { key: "k", version: write.version };
const oldUpdate = updatedAt(LONG_AGO + 1, write);
const update = updatedAt(RECENTLY, write);
const laterUpdate = updatedAt(NOW, write);
const create = updatedAt(LONG_AGO + 3, laterWrite);
const degradedWrite = { ...laterWrite, version: markDegraded(laterWrite.version) };
const FROM_ABSENT = { hasStoredBase: false };

const CASES: [situation: string, votes: ReturnType<typeof vote>[], Partial<CurrentState>][] = [
  ["nothing", [vote(), vote()], { kind: "absent", entry: undefined, hasStoredBase: false }],
  [
    "a write on all voters",
    [vote(write), vote(write)],
    { kind: "written", entry: write, partialWrite: undefined, hasStoredBase: true },
  ],
  [
    "a write on one voter",
    [vote(write), vote(laterWrite)],
    { kind: "written", entry: laterWrite, partialWrite: laterWrite },
  ],
  [
    "a write that supersedes the base of a proposal",
    [vote(laterWrite, update)],
    { kind: "written", entry: laterWrite },
  ],
  [
    "a recent proposal that is later than a degraded write",
    [vote(degradedWrite, update)],
    { kind: "unfinished", entry: update },
  ],
  [
    "an expired proposal that is later than a degraded write",
    [vote(degradedWrite, updatedAt(LONG_AGO + 3, write))],
    { kind: "written", entry: degradedWrite },
  ],
  [
    "a recent proposal that only restates what a degraded write has replaced",
    [vote(degradedWrite, { ...write, version: withBallot(write.version, nextVersion(NOW)) })],
    { kind: "written", entry: degradedWrite },
  ],
  [
    "a later update without a register, after a proposal",
    [vote(laterUpdate), vote(write, update)],
    { kind: "written", entry: laterUpdate },
  ],
  [
    "a proposal with a greater version, but a lower ballot",
    [vote(update), vote(undefined, create, FROM_ABSENT)],
    { kind: "written", entry: update },
  ],
  [
    "a commit on one voter",
    [vote(update, update), vote(write, update)],
    { kind: "committed", entry: update, partialWrite: update, hasStoredBase: true },
  ],
  [
    "a committed create",
    [vote(create, create, FROM_ABSENT)],
    { kind: "committed", hasStoredBase: false },
  ],
  [
    "two proposals",
    [vote(write, laterUpdate), vote(write, update)],
    { kind: "unfinished", entry: laterUpdate },
  ],
  [
    "an old proposal with its base",
    [vote(write, oldUpdate)],
    { kind: "unfinished", entry: oldUpdate },
  ],
  [
    "an old create",
    [vote(undefined, create, FROM_ABSENT)],
    { kind: "unfinished", entry: create, hasStoredBase: false },
  ],
  [
    "a recent proposal without its base",
    [vote(undefined, update)],
    { kind: "unfinished", entry: update },
  ],
  [
    "an old proposal without its base",
    [vote(undefined, oldUpdate)],
    { kind: "orphaned", entry: undefined, hasStoredBase: false },
  ],
  [
    "an old proposal whose base is due to be purged",
    [vote(overdueTombstone, oldUpdate)],
    { kind: "orphaned", entry: overdueTombstone },
  ],
];

describe("findCurrentState", () => {
  for (const [situation, votes, expected] of CASES) {
    it(`takes ${situation} as ${expected.kind}`, () => {
      expect(findCurrentState(votes, TIMES)).to.include(expected);
      expect(findCurrentState(votes.toReversed(), TIMES)).to.include(expected);
    });
  }
});
