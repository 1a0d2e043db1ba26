import { expect } from "chai";
import { summarize } from "./report.ts";
import type { Sample } from "./report.ts";
import { formatPurgeLatency } from "./samples.ts";

function sample(tombstones: number | undefined, latencyMs: number, phase = "steady"): Sample {
  const nodes = { node1: { privateMegabytes: 0, tasks: {}, tombstones } };
  const summary = summarize([{ command: "get", latencyMs }]);
  return { time: "", second: 0, phase, failures: [], nodes, ...summary };
}

describe("formatPurgeLatency", () => {
  it("compares the samples in which tombstones fell with the others", () => {
    const samples = [sample(8, 2), sample(9, 2), sample(4, 6), sample(5, 2)];
    expect(formatPurgeLatency(samples)).to.include("p50 3.0, p99 3.0 (1 of 4");
  });

  it("takes neither a transfer nor a missed scrape for a purge", () => {
    const samples = [sample(9, 2), sample(4, 6, "join"), sample(undefined, 2), sample(5, 2)];
    expect(formatPurgeLatency(samples)).to.include("No purge");
  });
});
