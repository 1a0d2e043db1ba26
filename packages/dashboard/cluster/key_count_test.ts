import type { Ring, RingMember } from "@dnd/api";
import { expect } from "chai";
import { estimateKeyCount } from "./key_count.ts";

type Counts = [assigned: number, inSync: number | null, purging: number, keys: number];

/** Four partitions of 100 keys each, on four members. */
const OWNERS = [
  [0, 1, 2],
  [1, 2, 3],
  [2, 3, 0],
  [3, 0, 1],
];
const SETTLED: Counts = [3, 3, 0, 300];

function ringOf(counts: Counts[], pendingPartitions: number): Ring {
  const members = counts.map(
    ([assigned, inSync, purging, keys]) => ({ assigned, inSync, purging, keys }) as RingMember,
  );
  return { members, pendingPartitions, partitions: OWNERS.length, owners: OWNERS } as Ring;
}

describe("estimateKeyCount()", () => {
  it("is exact if every member is settled", () => {
    const count = estimateKeyCount(ringOf([SETTLED, SETTLED, SETTLED, SETTLED], 0));

    expect(count).to.deep.equal({ min: 400, max: 400, isExact: true });
  });

  it("is not exact if a member is silent", () => {
    const count = estimateKeyCount(ringOf([SETTLED, SETTLED, SETTLED, [3, null, 0, 0]], 0));

    expect(count).to.deep.equal({ min: 400, max: 400, isExact: false });
  });

  // prettier-ignore
  const TRANSFERS: Record<string, Counts[]> = {
    "a new member copies":        [[3, 4, 0, 400], [3, 4, 0, 400], [3, 4, 0, 400], [3, 0, 0, 120]],
    "it is partly in sync":       [[3, 3, 1, 400], [3, 3, 1, 400], [3, 3, 1, 400], [3, 2, 0, 300]],
    "the old members purge":      [[3, 3, 1, 400], [3, 3, 1, 350], [3, 3, 1, 400], SETTLED],
    "a member hands off":         [[4, 3, 0, 350], [4, 3, 0, 320], [4, 3, 0, 390], [0, 3, 0, 300]],
    "the leaving member purges":  [[4, 4, 0, 400], [4, 4, 0, 400], [4, 4, 0, 400], [0, 0, 3, 250]],
    "a fallback purges":          [SETTLED, SETTLED, SETTLED, [3, 3, 1, 302]],
  };

  for (const [situation, counts] of Object.entries(TRANSFERS)) {
    it(`counts each key once while ${situation}`, () => {
      expect(estimateKeyCount(ringOf(counts, 1))).to.include({ min: 400, max: 400 });
    });
  }

  it("gives bounds while every member copies the partitions of one that was replaced", () => {
    const copying: Counts = [4, 3, 0, 360];

    expect(estimateKeyCount(ringOf([copying, copying, copying], 3))).to.include({
      min: 360,
      max: 480,
    });
  });

  it("has no count if no member is in sync", () => {
    expect(estimateKeyCount(ringOf([[4, 0, 0, 10]], 4))).to.equal(undefined);
  });
});
