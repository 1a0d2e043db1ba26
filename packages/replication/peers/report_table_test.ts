import type { Messages } from "@dnd/protocol";
import { expect } from "chai";
import { PartitionSet } from "../placement/partition_set.ts";
import { MAX_IDS_PER_LIST, ReportTable } from "./report_table.ts";

type Report = Messages["MemberReport"];

function reportOf(memberId: string, fields: Partial<Report> = {}): Report {
  return {
    memberId,
    ageMs: 0,
    inSyncPartitions: PartitionSet.of([7]).toBytes(),
    isWritable: true,
    isDiskSlow: false,
    unreachableIds: [],
    hintedIds: [],
    ...fields,
  };
}

function tableOf(selfId: string): ReportTable {
  const table = new ReportTable(selfId);
  table.setLivePeers(new Set(["a", "b", "c"].filter((id) => id !== selfId)));
  table.setOwn(reportOf(selfId));
  return table;
}

describe("ReportTable", () => {
  it("keeps the younger report of a member whatever the order", () => {
    const reports = [reportOf("b", { ageMs: 900 }), reportOf("b", { isWritable: false })];

    for (const ordered of [reports, reports.toReversed()]) {
      const table = tableOf("a");
      ordered.forEach((report) => table.merge([report], performance.now()));
      expect(table.get("b")).to.include({ isWritable: false });
    }
  });

  it("takes no report of itself, or of a member that is down", () => {
    const table = tableOf("a");
    table.merge([reportOf("b")], performance.now());
    table.setLivePeers(new Set(["c"]));

    table.merge([reportOf("a", { isWritable: false }), reportOf("b")], performance.now());

    expect(table.get("a")).to.include({ isWritable: true });
    expect(table.get("b")).to.equal(undefined);
  });

  it("takes one report of a member from each response", () => {
    const table = tableOf("a");
    table.merge([reportOf("b"), reportOf("b", { isWritable: false })], performance.now());

    expect(table.get("b")).to.include({ isWritable: true });
  });

  const excesses: Record<string, Partial<Report>> = {
    "too many ids": { hintedIds: Array<string>(MAX_IDS_PER_LIST + 1).fill("c") },
    "an overlong id": { unreachableIds: ["c".repeat(65)] },
    "an age that could not be passed on": { ageMs: 2 ** 64 },
  };
  for (const [excess, fields] of Object.entries(excesses)) {
    it(`ignores a report with ${excess}`, () => {
      const table = tableOf("a");
      table.merge([reportOf("b", fields), reportOf("c")], performance.now());

      expect(table.all().map(({ memberId }) => memberId)).to.deep.equal(["a", "c"]);
    });
  }

  it("keeps no more of a bitmap than there are partitions", () => {
    const table = tableOf("a");
    table.merge([reportOf("b", { inSyncPartitions: new Uint8Array(1e6) })], performance.now());

    expect(table.get("b")?.inSyncPartitions.buffer.byteLength).to.equal(128);
  });

  it("has the digest of another table once they have exchanged their reports", () => {
    const [first, second] = [tableOf("a"), tableOf("b")];
    expect(first.digest).to.not.equal(second.digest);

    first.merge(second.all(), performance.now());
    second.merge(first.all(), performance.now());

    expect(first.digest).to.equal(second.digest);
  });

  it("rules out hints only by a complete list", () => {
    const table = tableOf("a");
    expect(table.mayHaveHints("b", ["a"])).to.equal(true);

    const hintedIds = Array.from({ length: MAX_IDS_PER_LIST }, (_, index) => `member${index}`);
    table.merge([reportOf("b"), reportOf("c", { hintedIds })], performance.now());

    expect(table.mayHaveHints("b", ["a"])).to.equal(false);
    expect(table.mayHaveHints("c", ["a"])).to.equal(true);
  });
});
