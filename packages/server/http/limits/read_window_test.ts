import { setImmediate } from "node:timers/promises";
import { expect } from "chai";
import { ByteBudget } from "./byte_budget.ts";
import { initialWindowBytes, READ_AHEAD_BUDGET_LIMITS, ReadWindow } from "./read_window.ts";

const LIMITS = { maxReads: 16, maxValueBytes: 100 };

/** Runs 100 reads, and returns how many were in progress as each one started. */
async function measureWindow(totalBytes: number): Promise<number[]> {
  const budget = new ByteBudget({ ...READ_AHEAD_BUDGET_LIMITS, totalBytes });
  const lease = budget.lease(() => {});
  const window = new ReadWindow(lease, LIMITS);
  const widths: number[] = [];
  let running = 0;

  const read = async () => {
    widths.push(++running);
    await setImmediate();
    running--;
  };
  await Promise.all(Array.from({ length: 100 }, () => window.run(read)));

  window.close();
  expect(budget.usedBytes).to.equal(0);
  return widths;
}

describe("ReadWindow", () => {
  it("starts with a reservation for one value, and widens as reads complete", async () => {
    const widths = await measureWindow(Infinity);

    expect(initialWindowBytes(LIMITS)).to.equal(100);
    expect(widths.slice(0, 4)).to.deep.equal([1, 2, 2, 3]);
    expect(Math.max(...widths)).to.equal(16);
  });

  it("yields to the event loop between large values", async () => {
    const lease = new ByteBudget().lease(() => {});
    const window = new ReadWindow(lease, LIMITS);
    let readCount = 0;
    const read = () => {
      readCount++;
      window.recordValue(1024 * 1024);
      return Promise.resolve();
    };

    const countAtNextTick = setImmediate().then(() => readCount);
    await Promise.all(Array.from({ length: 16 }, () => window.run(read)));

    expect(await countAtNextTick).to.be.at.most(2);
  });

  it("widens only as far as it can borrow memory", async () => {
    expect(Math.max(...(await measureWindow(0)))).to.equal(2);
    expect(Math.max(...(await measureWindow(300)))).to.equal(5);
  });
});
