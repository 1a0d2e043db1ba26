import { expect } from "chai";
import { decide, type Situation } from "./verdict.ts";

/**
 * One character per member: `+` is in sync, `-` is not, `?` has not responded, `x` has failed,
 * `r` has refused for now, and `a` is assigned but not registered yet.
 * A second verdict applies to a page instead of one key.
 */
const STRICT_CASES = [
  ["???", 2, "ask"],
  ["+??", 2, "ask"],
  ["++?", 2, "done"],
  ["++x", 2, "done"],
  ["+?x", 2, "ask"],
  ["+xx", 2, "fail"],
  ["++x", 3, "fail"],
  ["++xa", 3, "ask"],
  ["+xxa", 2, "fail"],
  ["+-", 2, "done", "ask"],
  ["+--", 2, "done", "ask"],
  ["++---", 3, "done", "ask"],
  ["+-?", 2, "ask"],
  ["+--??", 3, "ask"],
  ["---", 2, "ask"],
  ["+aa", 2, "ask"],
  ["+-x", 2, "fail"],
  ["++??", 2, "ask"],
  ["++-?", 2, "done"],
  ["++xx", 2, "fail"],
  ["+?", 1, "ask"],
] as const;

const DEFAULT_LEVEL_CASES = [
  ["++x", 2, "done"],
  ["+?x", 2, "ask"],
  ["+xx", 2, "degrade"],
  ["xxx", 2, "degrade"],
  ["?xx", 2, "ask"],
  ["+rx", 2, "ask"],
  ["rxx", 2, "degrade"],
  ["+xa", 2, "ask"],
  ["+xxa", 2, "degrade"],
  ["+-x", 2, "degrade"],
  ["+--", 2, "done", "degrade"],
] as const;

function situationOf(members: string, required: number, rest: Partial<Situation>): Situation {
  const is = (states: string) => (id: string) => states.includes(members[Number(id)] as string);
  const ids = [...members].map((_, id) => String(id));
  return {
    registered: ids.filter(is("+-?xr")),
    assigned: ids.filter(is("a")),
    required,
    isForOneKey: true,
    mayDegrade: false,
    isOutOfTime: false,
    mayGiveUp: true,
    awaitsRegistrations: true,
    responseOf: (id) => (is("+-")(id) ? { isInSync: is("+")(id) } : undefined),
    hasRefused: is("xr"),
    hasFailed: is("x"),
    isAvailable: is("+-?ra"),
    ...rest,
  };
}

describe("decide", () => {
  for (const [level, cases] of [
    ["a strict level", STRICT_CASES],
    ["the default level", DEFAULT_LEVEL_CASES],
  ] as const) {
    const mayDegrade = cases === DEFAULT_LEVEL_CASES;
    for (const [members, required, expected, expectedForPage = expected] of cases) {
      it(`says ${expected} to ${members} at ${level}, if ${required} are required`, () => {
        const verdicts = [true, false].map((isForOneKey) =>
          decide(situationOf(members, required, { mayDegrade, isForOneKey })),
        );
        expect(verdicts).to.deep.equal([expected, expectedForPage]);
      });
    }
  }

  it("does not fail before the healthy replicas have had the time to respond", () => {
    expect(decide(situationOf("?xx", 2, { mayGiveUp: false }))).to.equal("ask");
  });

  it("stops waiting for a member that does not register", () => {
    const late = { mayDegrade: true, awaitsRegistrations: false };
    expect(decide(situationOf("+xa", 2, late))).to.equal("degrade");
  });

  it("accepts a quorum at the deadline, but nothing less", () => {
    const late = { mayDegrade: true, isOutOfTime: true };
    const verdicts = ["++?", "+xx"].map((members) => decide(situationOf(members, 2, late)));
    expect(verdicts).to.deep.equal(["done", "fail"]);
  });
});
