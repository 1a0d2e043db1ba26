import { expect } from "chai";
import { type BUDGET_LIMITS, ByteBudget } from "./byte_budget.ts";

const LIMITS: typeof BUDGET_LIMITS = {
  totalBytes: 1000,
  smallLeaseBytes: 10,
  headroomBytes: 200,
  slowClientBytes: 200,
  slowClientMs: 0,
};

function createBudget(limits: Partial<typeof LIMITS> = {}) {
  const budget = new ByteBudget({ ...LIMITS, ...limits });
  const disconnected: string[] = [];
  const open = (name: string, bytes = 0) => {
    const lease = budget.lease(() => disconnected.push(name));
    lease.forceResize(bytes);
    return lease;
  };
  return { budget, disconnected, open };
}

describe("ByteBudget", () => {
  it("keeps its headroom for small requests", () => {
    const { open } = createBudget();
    open("large", 800);

    expect(open("another large").tryResize(11)).to.equal(false);
    expect(open("small").tryResize(10)).to.equal(true);
  });

  it("disconnects the clients that have waited longest, and no more than necessary", () => {
    const { open, disconnected } = createBudget();
    open("working", 200);
    open("first", 300).startWaiting();
    open("second", 300).startWaiting();

    expect(open("new").tryResize(100)).to.equal(true);
    expect(disconnected).to.deep.equal(["first"]);
  });

  it("counts a wait from the client's latest progress", () => {
    const { open, disconnected } = createBudget();
    const reading = open("reading", 400);
    reading.startWaiting();
    open("stalled", 400).startWaiting();
    reading.startWaiting();

    expect(open("new").tryResize(100)).to.equal(true);
    expect(disconnected).to.deep.equal(["stalled"]);
  });

  it("tolerates slow clients that hold only a small share", () => {
    const { open, disconnected } = createBudget();
    open("slow export", 200).startWaiting();
    open("working", 600);

    expect(open("new").tryResize(100)).to.equal(false);
    expect(disconnected).to.deep.equal([]);
  });

  it("gives a client time before it counts as slow, unless a small request finds no room", () => {
    const { open, disconnected } = createBudget({ slowClientMs: Infinity });
    open("reader", 1000).startWaiting();

    expect(open("large").tryResize(100)).to.equal(false);
    expect(open("small").tryResize(10)).to.equal(true);
    expect(disconnected).to.deep.equal(["reader"]);
  });

  it("does not disconnect a prompt client because another response is too large", () => {
    const { open, disconnected } = createBudget({ slowClientMs: Infinity });
    open("reader", 600).startWaiting();

    open("response", 600);

    expect(disconnected).to.deep.equal([]);
  });

  it("does not charge a lease after its release", () => {
    const { budget, open } = createBudget();
    const lease = open("closed", 100);

    lease.release();
    lease.forceResize(100);
    lease.startWaiting();

    expect(budget.usedBytes).to.equal(0);
  });
});
