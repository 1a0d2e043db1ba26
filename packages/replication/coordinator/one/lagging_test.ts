import { expect } from "chai";
import { whoMayAnswer } from "./lagging.ts";

/** One letter for each replica: `c`aught up, `l`agging, `b`ootstrapping, or `?` for no response. */
const CASES = {
  "caught-up": ["c", "c??", "cb", "cl??"],
  quorum: ["ll", "ll?", "cl?", "ccc", "lll??", "ll?bb"],
  nobody: ["", "???", "l", "l??", "lbb", "ll??", "ll???"],
};

describe("whoMayAnswer", () => {
  for (const [expected, cases] of Object.entries(CASES)) {
    for (const replicas of cases) {
      it(`returns ${expected} for the replicas "${replicas}"`, () => {
        const count = (states: string) => [...replicas].filter((s) => states.includes(s)).length;
        const counts = { caughtUp: count("c"), inSync: count("cl"), possiblyInSync: count("cl?") };

        expect(whoMayAnswer(counts)).to.equal(expected);
      });
    }
  }
});
