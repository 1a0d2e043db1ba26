import { expect } from "chai";
import { Histogram, Registry } from "prom-client";
import { LatencyHistogram } from "./latency_histogram.ts";

const DEFINITION = { name: "latency_seconds", help: "Latency" };
const BUCKETS = [0.001, 0.005, 0.025, 0.1, 0.5, 2.5, 10];

async function linesOf(registry: Registry): Promise<string[]> {
  return (await registry.metrics()).split("\n");
}

describe("LatencyHistogram", () => {
  it("reports what the histogram of prom-client does", async () => {
    const [actual, expected] = [new Registry(), new Registry()];
    const labelNames = ["method", "status"] as const;
    const histogram = new LatencyHistogram<readonly [string, number]>(actual, {
      ...DEFINITION,
      labelNames,
    });
    const model = new Histogram({
      ...DEFINITION,
      labelNames,
      buckets: BUCKETS,
      registers: [expected],
    });

    for (const [index, durationMs] of [0, 1, 1.01, 5, 30, 499, 10_000, 10_001, 0.2].entries()) {
      const method = index % 2 === 0 ? "GET" : 'a "quoted" one';
      const status = index % 3 === 0 ? 200 : 404;
      histogram.observe([method, status], durationMs);
      model.observe({ method, status }, durationMs / 1000);
    }

    expect(await linesOf(actual)).to.have.members(await linesOf(expected));
  });

  it("reports zeros before the first observation, if it has no labels", async () => {
    const [actual, expected] = [new Registry(), new Registry()];
    new LatencyHistogram<[]>(actual, { ...DEFINITION, labelNames: [] });
    new Histogram({ ...DEFINITION, buckets: BUCKETS, registers: [expected] });

    expect(await linesOf(actual)).to.deep.equal(await linesOf(expected));
  });
});
