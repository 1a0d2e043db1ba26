import { expect } from "chai";
import type { SnapshotMetadata } from "./metadata.ts";
import { checkRescues, missingPartitions, rankSnapshots } from "./selection.ts";

function snapshot(day: number, consistency: string, partitions = [0, 1], clusterId = "a") {
  const time = `2027-01-0${day}T03:00:00.000Z`;
  const metadata = { clusterId, node: "db1", time, consistency, partitions } as SnapshotMetadata;
  return { source: `${consistency}-${day}.tar`, metadata };
}

describe("The selection of snapshots", () => {
  it("ranks the newest first, and a quorum before a rescue of the same moment", () => {
    const [older, rescue, newer] = [snapshot(1, "all"), snapshot(2, "one"), snapshot(2, "quorum")];

    expect(rankSnapshots([older, rescue, newer])).to.deep.equal([newer, rescue, older]);
  });

  it("refuses the snapshots of two clusters", () => {
    const snapshots = [snapshot(1, "quorum"), snapshot(2, "quorum", [2], "b")];

    expect(() => rankSnapshots(snapshots)).to.throw("different clusters");
  });

  it("lists the partitions that no snapshot covers", () => {
    const missing = missingPartitions([snapshot(1, "quorum"), snapshot(2, "quorum", [1, 3])]);

    expect(missing.slice(0, 2)).to.deep.equal([2, 4]);
    expect(missing).to.have.lengthOf(1021);
  });

  const CASES = {
    "a rescue after a quorum": [[snapshot(1, "quorum"), snapshot(2, "one")], "never"],
    "a rescue at the level 1": [[snapshot(1, "2"), snapshot(2, "1", [1, 2])], "never"],
    "two rescues that overlap": [[snapshot(1, "one"), snapshot(2, "one", [1, 2])], "if partial"],
    "a rescue before a quorum": [[snapshot(1, "one"), snapshot(2, "quorum")], "always"],
    "a rescue of other partitions": [[snapshot(1, "quorum"), snapshot(2, "one", [2])], "always"],
    "a rescue whose overlap is replaced": [
      [snapshot(1, "quorum"), snapshot(2, "one", [1, 2]), snapshot(3, "quorum", [1])],
      "always",
    ],
  } as const;

  for (const [title, [snapshots, verdict]] of Object.entries(CASES)) {
    it(`accepts ${title}: ${verdict}`, () => {
      for (const partial of [false, true]) {
        const check = () => checkRescues(rankSnapshots(snapshots), { partial });

        if (verdict === "always" || (verdict === "if partial" && partial)) {
          check();
        } else {
          expect(check).to.throw(/Cannot choose.*Leave out/);
        }
      }
    });
  }
});
