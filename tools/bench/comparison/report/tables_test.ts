import { expect } from "chai";
import type { CaseResult } from "../run_suite.ts";
import { renderLosses } from "./tables.ts";

const DND: CaseResult = {
  workload: "GET",
  level: "quorum",
  system: "dnd",
  opsPerSecond: 1000,
  errorCount: 0,
  p99Ms: 30,
};

describe("renderLosses", () => {
  it("lists each figure in which a rival is better", () => {
    const faster = { ...DND, system: "faster", opsPerSecond: 2000, p99Ms: 60 };
    const steadier = { ...DND, system: "steadier", opsPerSecond: 500, p99Ms: 10 };

    expect(renderLosses([DND, faster, steadier]).split("\n")).to.deep.equal([
      "- **GET, quorum**, against faster: 0.50x the throughput.",
      "- **GET, quorum**, against steadier: 3.00x the p99 latency.",
    ]);
  });

  it("does not compare different consistency levels", () => {
    const weaker: CaseResult = { ...DND, system: "weaker", level: "one", opsPerSecond: 2000 };

    expect(renderLosses([DND, weaker])).to.equal("");
  });
});
