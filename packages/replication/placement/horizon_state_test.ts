import { expect } from "chai";
import { HorizonState } from "./horizon_state.ts";

describe("HorizonState", () => {
  const hold = { memberId: "a", name: "db1", sinceMs: 20, isReleased: false };
  const released = { ...hold, isReleased: true };
  const later = { ...hold, sinceMs: 30 };

  for (const [title, first, second, expected] of [
    ["keeps the later horizon", { timeMs: 10 }, { timeMs: 5 }, { timeMs: 10, holds: [] }],
    [
      "withdraws a horizon",
      { timeMs: 10 },
      { generation: 1 },
      { generation: 1, timeMs: 0, holds: [] },
    ],
    ["keeps a release", { holds: [hold] }, { holds: [released] }, { timeMs: 0, holds: [released] }],
    [
      "holds for a member that is replaced again",
      { holds: [released] },
      { holds: [later] },
      { timeMs: 0, holds: [later] },
    ],
    [
      "drops a hold that the horizon has passed",
      { holds: [hold] },
      { timeMs: 21 },
      { timeMs: 21, holds: [] },
    ],
  ] satisfies [string, object, object, object][]) {
    it(`${title}, whatever the order`, () => {
      for (const messages of [
        [first, second],
        [second, first],
      ]) {
        const state = new HorizonState();
        messages.forEach((message) => state.merge(message));

        expect(state.toMessage()).to.deep.equal({ generation: 0, ...expected });
        expect(messages.some((message) => state.merge(message))).to.equal(false);
      }
    });
  }
});
