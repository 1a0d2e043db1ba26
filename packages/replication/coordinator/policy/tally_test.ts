import { expect } from "chai";
import { countQuorum } from "./tally.ts";

/**
 * One character per member: `+` is in sync, `-` is not, `?` has not responded, `x` has failed, and
 * `a` is assigned but not registered yet. A second verdict applies to a page instead of one key.
 */
const CASES = [
  ["???", 2, "pending"],
  ["+??", 2, "pending"],
  ["++?", 2, "won"],
  ["++x", 2, "won"],
  ["+?x", 2, "pending"],
  ["+xx", 2, "lost"],
  ["++x", 3, "lost"],
  ["++xa", 3, "pending"],
  ["+xxa", 2, "lost"],
  ["+-", 2, "won", "pending"],
  ["+--", 2, "won", "pending"],
  ["++---", 3, "won", "pending"],
  ["+-?", 2, "pending"],
  ["+--??", 3, "pending"],
  ["---", 2, "pending"],
  ["+aa", 2, "pending"],
  ["+-x", 2, "lost"],
  ["++??", 2, "pending"],
  ["++-?", 2, "won"],
  ["++xx", 2, "lost"],
  ["+?", 1, "pending"],
] as const;

describe("countQuorum", () => {
  for (const [members, required, expected, expectedForPage = expected] of CASES) {
    it(`counts ${members} as ${expected} if ${required} are required`, () => {
      const idsOf = (states: string) =>
        [...members].flatMap((state, id) => (states.includes(state) ? [String(id)] : []));
      const responses = new Map(
        idsOf("+-").map((id) => [id, { isInSync: idsOf("+").includes(id) }]),
      );
      const tally = {
        registered: idsOf("+-?x"),
        assigned: idsOf("a"),
        responses,
        failed: idsOf("x"),
      };

      expect(countQuorum({ ...tally, isForOneKey: true }, required)).to.equal(expected);
      expect(countQuorum({ ...tally, isForOneKey: false }, required)).to.equal(expectedForPage);
    });
  }
});
