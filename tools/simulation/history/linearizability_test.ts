import { expect } from "chai";
import { isLinearizable, type Operation, type Outcome } from "./linearizability.ts";

const READ: Operation = { kind: "read" };
const INCREMENT: Operation = { kind: "increment", by: 1 };
const CREATE: Operation = { kind: "write", value: 1, ifNoneMatch: "*" };
const ABSENT: Outcome = { status: "ok" };
const UNKNOWN: Outcome = { status: "unknown" };
const REFUSED: Outcome = { status: "refused" };

function ok(value: number, version: string): Outcome {
  return { status: "ok", value, version };
}

/** Returns a check of calls that each last this long, and begin one unit of time apart. */
function lasting(duration: number): (...calls: [Operation, Outcome][]) => boolean {
  return (...calls) =>
    isLinearizable(
      calls.map(([operation, outcome], start) => ({
        operation,
        outcome,
        start,
        end: start + duration,
      })),
    );
}

const sequential = lasting(0.5);
const concurrent = lasting(100);

describe("isLinearizable", () => {
  it("reorders only calls that overlap", () => {
    expect(concurrent([INCREMENT, ok(1, "a")], [READ, ABSENT])).to.equal(true);
    expect(sequential([INCREMENT, ok(1, "a")], [READ, ABSENT])).to.equal(false);
  });

  it("allows one winner of a race", () => {
    expect(concurrent([CREATE, REFUSED], [CREATE, ok(1, "a")])).to.equal(true);
    expect(concurrent([CREATE, ok(1, "a")], [CREATE, ok(1, "b")])).to.equal(false);
    expect(concurrent([CREATE, REFUSED], [CREATE, REFUSED])).to.equal(false);
  });

  it("lets an unknown call take effect late or never, but not twice", () => {
    expect(sequential([INCREMENT, UNKNOWN], [READ, ABSENT])).to.equal(true);
    expect(sequential([INCREMENT, UNKNOWN], [READ, ABSENT], [READ, ok(1, "a")])).to.equal(true);
    expect(sequential([INCREMENT, UNKNOWN], [READ, ok(2, "a")])).to.equal(false);
  });

  it("lets an update discard a degraded write that was read, but only if it began before", () => {
    const check = (updateStart: number, mayDegrade: boolean) =>
      isLinearizable([
        { operation: { kind: "write", value: 7 }, outcome: UNKNOWN, start: 0, end: 1, mayDegrade },
        { operation: READ, outcome: ok(7, "b"), start: 3, end: 4 },
        { operation: INCREMENT, outcome: ok(1, "a"), start: updateStart, end: 6 },
        { operation: READ, outcome: ok(1, "a"), start: 7, end: 8 },
      ]);

    expect(check(2, true)).to.equal(true);
    expect(check(5, true)).to.equal(false);
    expect(check(2, false)).to.equal(false);
  });

  it("requires a change function to see the latest value", () => {
    const take: Operation = { kind: "modify", effect: "delete" };
    const found: Outcome = { status: "ok", value: 1 };

    expect(sequential([INCREMENT, ok(1, "a")], [take, found], [take, ABSENT])).to.equal(true);
    expect(sequential([INCREMENT, ok(1, "a")], [take, found], [take, found])).to.equal(false);
    expect(sequential([INCREMENT, ok(1, "a")], [take, ABSENT])).to.equal(false);
  });

  it("takes `not-applied` literally", () => {
    expect(sequential([INCREMENT, { status: "not-applied" }], [READ, ok(1, "a")])).to.equal(false);
  });

  it("requires versions to increase, and to change only with a write", () => {
    expect(sequential([INCREMENT, ok(1, "b")], [INCREMENT, ok(2, "a")])).to.equal(false);
    expect(sequential([INCREMENT, ok(1, "a")], [READ, ok(1, "b")])).to.equal(false);
  });

  it("compares the version in a precondition", () => {
    const swap: Operation = { kind: "write", value: 5, ifMatch: "a" };

    expect(sequential([CREATE, ok(1, "a")], [swap, ok(5, "b")], [swap, REFUSED])).to.equal(true);
    expect(sequential([CREATE, ok(1, "a")], [swap, REFUSED])).to.equal(false);
  });
});
