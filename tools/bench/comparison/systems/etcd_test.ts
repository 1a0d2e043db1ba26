import { expect } from "chai";
import { parseBenchmarkOutput } from "./etcd.ts";

const OUTPUT = `
Summary:
  Total:\t0.2 secs.
  Requests/sec:\t1449.5

Latency distribution:
  50% in 0.004 secs.
  99% in 0.018 secs.
  99.9% in 0.025 secs.
`;

describe("parseBenchmarkOutput", () => {
  it("reads the throughput, and the latencies in milliseconds", () => {
    const expected = { opsPerSecond: 1449.5, p50Ms: 4, p99Ms: 18 };

    expect(parseBenchmarkOutput(OUTPUT)).to.deep.equal(expected);
  });

  it("rejects a run in which some requests failed", () => {
    const output = `${OUTPUT}\nError distribution:\n  [3]\tetcdserver: request timed out\n`;

    expect(() => parseBenchmarkOutput(output)).to.throw("request timed out");
  });

  it("rejects output in an unknown format", () => {
    expect(() => parseBenchmarkOutput("Usage: benchmark")).to.throw("Cannot find");
  });
});
