import { expect } from "chai";
import { renderReport } from "./report.ts";

function costsOf(...serverCpuMs: number[]) {
  const others = { build: "a", requestCount: 1000, elapsedMs: 1, v8CpuMs: 1, clientCpuMs: 1 };
  return serverCpuMs.map((ms) => ({ ...others, serverCpuMs: ms }));
}

describe("The report of bench:ab", () => {
  it("compares a build with the mean of the identical ones", () => {
    const report = renderReport(new Map([["put", costsOf(990, 1010, 700)]]));

    expect(report).to.include("700 (0.70)").and.not.include("--rounds");
  });

  it("gives the largest difference between identical builds as its error", () => {
    const results = new Map([
      ["put", costsOf(1000, 950, 500)],
      ["get", costsOf(1000, 1010, 500)],
    ]);

    expect(renderReport(results)).to.include("5.0%").and.include("--rounds");
  });
});
