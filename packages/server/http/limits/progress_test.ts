import { expect } from "chai";
import { BUDGET_LIMITS, ByteBudget } from "./byte_budget.ts";
import { PROGRESS_BYTES, trackProgress } from "./progress.ts";

describe("trackProgress", () => {
  it("has a stalled client reclaimed before an earlier one that keeps reading", () => {
    const budget = new ByteBudget({ ...BUDGET_LIMITS, slowClientMs: 0 });
    const bytes = 40 * PROGRESS_BYTES;
    const disconnected: string[] = [];
    const startResponse = (name: string) => {
      const lease = budget.lease(() => disconnected.push(name));
      lease.forceResize(bytes);
      lease.startWaiting();
      return trackProgress(Buffer.alloc(2 * PROGRESS_BYTES), lease);
    };
    const reading = startResponse("reading");
    startResponse("stalled");

    reading.read();
    budget.lease(() => {}).tryResize(bytes);

    expect(disconnected).to.deep.equal(["stalled"]);
  });
});
