import { expect } from "chai";
import { findLostKeys, type Write } from "./load.ts";
import { costOf } from "./report.ts";

const FAULT_MS = 5000;

/** A write every 100 ms, which is acknowledged at once unless its outcome says otherwise. */
function writerWith(outcomeOf: (dueAtMs: number) => Partial<Write> = () => ({})) {
  const writes = Array.from({ length: FAULT_MS / 100 }, (_, index): Write => {
    const dueAtMs = 100 * index;
    return { key: `key${index}`, dueAtMs, endedAtMs: dueAtMs, ...outcomeOf(dueAtMs) };
  });
  return { writes, lostKeys: [] };
}

describe("the cost of a failure", () => {
  it("shows the gap of one shard while another is healthy", () => {
    const struck = writerWith((dueAtMs) => (dueAtMs < 2000 ? { error: "down" } : {}));

    const cost = costOf([writerWith(), struck], FAULT_MS);
    expect(cost).to.deep.equal({ gapMs: 2000, hasResumed: true, failed: 20, slow: 0, lost: 0 });
  });

  it("has a gap while writes wait, even if all of them succeed", () => {
    const struck = writerWith((dueAtMs) => ({ endedAtMs: Math.max(dueAtMs, 3000) }));

    expect(costOf([struck], FAULT_MS)).to.include({ gapMs: 3000, failed: 0, slow: 21 });
  });

  it("includes a gap that never ends", () => {
    const struck = writerWith((dueAtMs) => (dueAtMs > 1000 ? { error: "down" } : {}));

    expect(costOf([writerWith(), struck], FAULT_MS)).to.include({ gapMs: 4000, hasResumed: false });
  });

  it("counts a missing write as lost only if it was acknowledged", async () => {
    const { writes } = writerWith((dueAtMs) => (dueAtMs > 100 ? { error: "down" } : {}));
    const store = {
      put: async () => {},
      get: async (key: string) => (key === "key0" ? key : null),
    };

    expect(await findLostKeys(store, writes)).to.deep.equal(["key1"]);
  });
});
