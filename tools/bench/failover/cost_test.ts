import { expect } from "chai";
import { costOf } from "./cost.ts";
import type { Call } from "./load.ts";

function call(startedAtMs: number, endedAtMs: number, error?: string): Call {
  const times = { startedAtMs, endedAtMs };
  return error === undefined
    ? { ...times, outcome: "acknowledged" }
    : { ...times, outcome: "failed", error };
}

describe("the cost of a failure", () => {
  it("includes a call that was in flight when the fault began, but no earlier one", () => {
    const cost = costOf([[call(-5000, -10), call(-5, 995)]]);
    expect(cost).to.include({ callCount: 1, slowestMs: 1000, failedCount: 0 });
  });

  it("shows the gap of a worker whose calls fail quickly, while another is healthy", () => {
    const healthy = [call(0, 10), call(20, 30)];
    const struck = [call(0, 10), call(20, 30, "down"), call(2000, 2010, "down")];

    const cost = costOf([healthy, struck]);
    expect(cost).to.deep.include({ slowestMs: 10, gapMs: 2000, errors: { down: 2 } });
  });

  it("keeps the slowest call that began in each step", () => {
    const { timeline } = costOf([[call(-20, -15), call(10, 20)], [call(50, 450, "down")]]);
    expect(timeline).to.deep.equal([
      { atMs: -100, slowestMs: 5 },
      { atMs: 0, slowestMs: 400 },
    ]);
  });
});
