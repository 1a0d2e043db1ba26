import { DndError, type DndErrorCode } from "@dnd/api";
import { expect } from "chai";
import { type Answer, decide, type Decision, moreInformative, type Situation } from "./decide.ts";

const errorOf = (code: DndErrorCode, status: number) => new DndError(code, code, { status });
const failure = (code: DndErrorCode, status: number): Answer => ({ error: errorOf(code, status) });

const ANSWERS = {
  success: { value: 1 },
  unchanged: { value: 1, isUnchanged: true },
  conflict: failure("precondition-failed", 412),
  degraded: { value: 1, isDegraded: true },
  "degraded refusal": { ...failure("superseded", 409), isDegraded: true },
  outdated: failure("outdated", 409),
  superseded: failure("superseded", 409),
  unreachable: failure("unreachable", 0),
  overloaded: failure("too-many-requests", 429),
  "no quorum": failure("quorum-unavailable", 503),
  foreign: failure("invalid-response", 404),
  forbidden: failure("forbidden", 403),
  "too large": failure("body-too-large", 413),
} satisfies Record<string, Answer>;

type Fact = "first" | "in doubt" | "one" | "may find majority" | "spare";

const TABLE: [keyof typeof ANSWERS, Situation["mode"], Fact[], Decision][] = [
  ["success", "tagged", ["first", "in doubt"], "settle"],
  ["unchanged", "tagged", ["first", "in doubt"], "ask-again"],
  ["conflict", "tagged", ["first", "in doubt"], "ask-again"],
  ["conflict", "tagged", ["first"], "settle"],
  ["conflict", "tagged", ["in doubt"], "settle"],
  ["conflict", "read", ["first", "in doubt"], "settle"],
  ["outdated", "tagged", [], "fall-back"],
  ["outdated", "tagged", ["in doubt", "one"], "await-earlier"],
  ["outdated", "read", [], "ask-again"],
  ["superseded", "tagged", ["one"], "fall-back"],
  ["superseded", "tagged", ["in doubt"], "await-earlier"],
  ["superseded", "tagged", ["in doubt", "one"], "overwritten"],
  ["superseded", "tagged", ["first", "in doubt", "one"], "ask-again"],
  ["success", "read", ["may find majority"], "settle"],
  ["degraded", "read", ["may find majority"], "seek-majority"],
  ["degraded", "tagged", ["may find majority"], "seek-majority"],
  ["degraded", "untagged", ["may find majority"], "settle"],
  ["degraded", "tagged", [], "settle"],
  ["degraded refusal", "tagged", ["may find majority"], "seek-majority"],
  ["degraded refusal", "tagged", [], "fall-back"],
  ["degraded refusal", "tagged", ["in doubt"], "overwritten"],
  ["unreachable", "tagged", ["in doubt"], "fail-over"],
  ["unreachable", "untagged", [], "fail-over"],
  ["unreachable", "untagged", ["in doubt"], "settle"],
  ["overloaded", "untagged", [], "fail-over"],
  ["no quorum", "read", [], "fail-over"],
  ["no quorum", "tagged", ["may find majority"], "fail-over"],
  ["no quorum", "tagged", ["may find majority", "spare"], "seek-majority"],
  ["no quorum", "tagged", ["spare"], "fail-over"],
  ["foreign", "read", [], "fail-over"],
  ["forbidden", "tagged", [], "settle"],
  ["forbidden", "tagged", ["in doubt"], "await-earlier"],
  ["forbidden", "read", ["in doubt"], "await-earlier"],
  ["forbidden", "untagged", ["in doubt"], "settle"],
  ["too large", "read", ["in doubt"], "settle"],
];

describe("decide()", () => {
  for (const [answer, mode, facts, decision] of TABLE) {
    it(`${answer} (${[mode, ...facts].join(", ")}): ${decision}`, () => {
      const situation = {
        mode,
        isFirst: facts.includes("first"),
        isInDoubt: facts.includes("in doubt"),
        isLevelOne: facts.includes("one"),
        mayFindMajority: facts.includes("may find majority"),
        hasSpareTag: facts.includes("spare"),
      };

      expect(decide(ANSWERS[answer], situation)).to.equal(decision);
    });
  }
});

describe("moreInformative()", () => {
  it("prefers the error that says more about the cluster, in either order", () => {
    const ascending = [
      errorOf("outdated", 409),
      errorOf("unreachable", 0),
      errorOf("timeout", 0),
      errorOf("not-ready", 503),
      errorOf("quorum-unavailable", 503),
    ];

    ascending.reduce((lower, higher) => {
      expect(moreInformative(lower, higher)).to.equal(higher);
      expect(moreInformative(higher, lower)).to.equal(higher);
      return higher;
    });
  });
});
