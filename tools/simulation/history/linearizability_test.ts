import { expect } from "chai";
import { isLinearizable, type Outcome, type Transaction } from "./linearizability.ts";
import type { Operation, Result } from "./specification.ts";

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
function lasting(duration: number): (...calls: [Operation | Transaction, Outcome][]) => boolean {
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

  it("lets a value expire only once its TTL has passed since the write began", () => {
    const lease: Operation = { kind: "write", value: 1, ttlMs: 50 };
    const check = (operation: Operation, outcome: Outcome, endedAt: number) =>
      isLinearizable([
        { operation: lease, outcome: ok(1, "a"), start: 0, end: 1, startedAt: 100, endedAt: 120 },
        { operation, outcome, start: 2, end: 3, startedAt: 130, endedAt },
      ]);

    expect([149, 150].map((time) => check(READ, ABSENT, time))).to.deep.equal([false, true]);
    expect([149, 150].map((time) => check(CREATE, ok(1, "b"), time))).to.deep.equal([false, true]);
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

describe("isLinearizable, with several keys", () => {
  const read = (key: string): Operation => ({ kind: "read", key });
  const add = (key: string): Operation => ({ kind: "increment", key, by: 1 });
  const transaction = (...operations: Operation[]): Transaction => ({
    kind: "transaction",
    operations,
  });
  const returns = (...results: Result[]): Outcome => ({ status: "ok", results });

  const ONE = { value: 1, version: "a" };
  const TWO = { value: 2, version: "b" };
  const ADD_BOTH = transaction(add("x"), add("y"));
  const READ_BOTH = transaction(read("x"), read("y"));

  it("lets a transaction see all of another, or nothing", () => {
    const check = (...seen: Result[]) =>
      concurrent([ADD_BOTH, returns(ONE, ONE)], [READ_BOTH, returns(...seen)]);

    expect([check(ONE, ONE), check({}, {})]).to.deep.equal([true, true]);
    expect([check(ONE, {}), check({}, ONE)]).to.deep.equal([false, false]);
  });

  it("requires a read of one key to see what an earlier read of another has revealed", () => {
    const check = (second: Outcome) =>
      sequential([ADD_BOTH, UNKNOWN], [read("x"), ok(1, "a")], [read("y"), second]);

    expect([check(ok(1, "a")), check(ABSENT)]).to.deep.equal([true, false]);
  });

  it("refuses a write skew, and two orders on two keys", () => {
    const first = transaction(read("x"), add("y"));
    const second = transaction(read("y"), add("x"));

    expect(concurrent([first, returns({}, ONE)], [second, returns(ONE, ONE)])).to.equal(true);
    expect(concurrent([first, returns({}, ONE)], [second, returns({}, ONE)])).to.equal(false);
    expect(concurrent([ADD_BOTH, returns(ONE, TWO)], [ADD_BOTH, returns(TWO, ONE)])).to.equal(
      false,
    );
  });

  it("refuses a stale snapshot, although it is serializable", () => {
    expect(sequential([ADD_BOTH, returns(ONE, ONE)], [READ_BOTH, returns({}, {})])).to.equal(false);
  });

  it("lets an operation see the earlier ones of its transaction", () => {
    const own = transaction(add("x"), read("x"));

    expect(sequential([own, returns(ONE, ONE)])).to.equal(true);
    expect(sequential([own, returns(ONE, {})])).to.equal(false);
  });

  it("requires a refused transaction to name its first failure, and to change nothing", () => {
    const failing: Operation = { kind: "check", key: "y", ifMatch: "z" };
    const request = transaction(add("x"), failing, failing);
    const check = (index: number, x: Outcome) =>
      sequential([request, { status: "refused", index }], [read("x"), x]);

    expect([0, 1, 2].map((index) => check(index, ABSENT))).to.deep.equal([false, true, false]);
    expect(check(1, ok(1, "a"))).to.equal(false);
    expect(sequential([request, UNKNOWN], [read("x"), ok(1, "a")])).to.equal(false);
  });

  it("lets only a value with a TTL disappear", () => {
    const lease: Operation = { kind: "write", key: "x", value: 1, ttlMs: 50 };
    const request = transaction(lease, add("y"));
    const check = (...seen: Result[]) =>
      sequential([request, returns(ONE, ONE)], [READ_BOTH, returns(...seen)]);

    expect([check(ONE, ONE), check({}, ONE), check(ONE, {})]).to.deep.equal([true, true, false]);
    const persist: Operation = { kind: "touch", key: "x" };
    expect(sequential([lease, ok(1, "a")], [persist, ok(1, "b")], [read("x"), ABSENT])).to.equal(
      false,
    );
  });
});
