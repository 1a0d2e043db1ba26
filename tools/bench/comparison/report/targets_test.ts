import { expect } from "chai";
import type { Result } from "../measure.ts";
import { renderTargets } from "./targets.ts";

/** Returns a result in which every figure of a round has the same value. */
function resultOf(name: string, driver: string, values: number[]): Result {
  const rounds = values.map((value) => ({
    requestCount: value,
    opsPerSecond: value,
    p50Ms: value,
    p99Ms: value,
    serverCpuMicros: value,
    clientCpuMicros: value,
  }));
  return { case: name, title: name, driver, rounds };
}

describe("renderTargets", () => {
  it("divides the medians, and pairs the rounds for the range", () => {
    const text = renderTargets([
      resultOf("put", "dnd, wrk", [50, 240, 900]),
      resultOf("put", "etcd", [100, 200, 1000]),
    ]);

    expect(text).to.match(/\| 1\.20 +\| 0\.50 to 1\.20 \| at least 1\.00 \| yes/);
  });

  it("treats a target for CPU time as a maximum", () => {
    const text = renderTargets([
      resultOf("plain-get", "dnd, wrk", [150]),
      resultOf("plain-get", "Koa, no store", [100]),
    ]);

    expect(text).to.match(/at most 1\.40 \| no/);
  });

  it("leaves out a target whose baseline was skipped", () => {
    expect(renderTargets([resultOf("put", "dnd, wrk", [100])])).to.equal("");
  });
});
