import { expect } from "chai";
import { mayAnswer } from "./lagging.ts";

/** One letter for each replica: `c`aught up, `l`agging, `b`ootstrapping, or `?` for no response. */
const CASES = {
  true: ["c", "c??", "cb", "cl??", "cl?", "ccc", "ll", "ll?", "lll??", "ll?bb"],
  false: ["", "???", "l", "l??", "lbb", "ll??", "ll???"],
};

describe("mayAnswer", () => {
  for (const [expected, cases] of Object.entries(CASES)) {
    for (const replicas of cases) {
      it(`returns ${expected} for the replicas "${replicas}"`, () => {
        const count = (states: string) => [...replicas].filter((s) => states.includes(s)).length;
        const counts = { caughtUp: count("c"), inSync: count("cl"), possiblyInSync: count("cl?") };

        expect(String(mayAnswer(counts))).to.equal(expected);
      });
    }
  }
});
