import { expect } from "chai";
import { isServerFailure, TRAFFIC_INTERVAL_MS, TrafficHistory } from "./traffic_history.ts";

describe("isServerFailure", () => {
  it("blames the node for overload and for its own errors", () => {
    expect([200, 403, 412, 429, 500, 503].filter(isServerFailure)).to.deep.equal([429, 500, 503]);
  });
});

describe("TrafficHistory", () => {
  let now: number;
  let history: TrafficHistory;

  beforeEach(() => {
    now = 0;
    history = new TrafficHistory(() => now);
  });

  it("reports the counts and percentiles of an interval once it has ended", () => {
    for (let durationMs = 1; durationMs <= 100; durationMs++) {
      history.record({ requests: 2, errors: durationMs % 2, durationMs });
    }
    expect(history.samples(Date.now())).to.deep.equal([]);

    now += TRAFFIC_INTERVAL_MS;
    const [sample] = history.samples(Date.now());

    expect(sample).to.include({ requests: 200, errors: 50 });
    expect(sample?.p50Ms).to.be.closeTo(50, 1);
    expect(sample?.p99Ms).to.be.closeTo(99, 1);
  });

  it("leaves no gap for an idle interval", () => {
    history.record({ requests: 1, errors: 0, durationMs: 0 });
    now += 2.5 * TRAFFIC_INTERVAL_MS;
    history.record({ requests: 3, errors: 3 });
    now += 0.5 * TRAFFIC_INTERVAL_MS;

    const samples = history.samples(Date.now());

    expect(samples.map(({ requests }) => requests)).to.deep.equal([1, 0, 3]);
    expect(samples.map(({ p99Ms }) => p99Ms)).to.deep.equal([0.001, null, null]);
  });

  it("keeps only the last ten minutes, however long it was idle", () => {
    history.record({ requests: 1, errors: 0, durationMs: 1 });
    now += 365 * 86_400_000;

    const samples = history.samples(Date.now());

    expect(samples).to.have.length(600_000 / TRAFFIC_INTERVAL_MS);
    expect(samples.filter(({ requests }) => requests > 0)).to.deep.equal([]);
  });
});
