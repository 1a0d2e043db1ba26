import { expect } from "chai";
import { renderReport } from "./report.ts";

function costsOf(build: string, ...serverCpuMs: number[]) {
  const others = { build, requestCount: 1000, elapsedMs: 1, v8CpuMs: 1, clientCpuMs: 1 };
  return serverCpuMs.map((ms) => ({ ...others, serverCpuMs: ms }));
}

describe("The report of bench:ab", () => {
  it("compares the mean of a build's clusters with that of the first build", () => {
    const costs = [...costsOf("old", 990, 1010), ...costsOf("new", 695, 705)];
    const report = renderReport(new Map([["put", costs]]));

    expect(report).to.include("700 (0.70)").and.include("695 / 705").and.not.include("--rounds");
  });

  it("gives the largest difference between the clusters of any build as its error", () => {
    const results = new Map([
      ["put", [...costsOf("old", 1000, 1010), ...costsOf("new", 500, 525)]],
      ["get", [...costsOf("old", 1000, 1010), ...costsOf("new", 500, 500)]],
    ]);

    expect(renderReport(results)).to.include("5.0%").and.include("--rounds");
  });
});
