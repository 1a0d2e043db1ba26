import { expect } from "chai";
import { LatencyTracker } from "./latency_tracker.ts";

const repeat = (count: number, durationsMs: number[]) =>
  Array<number[]>(count).fill(durationsMs).flat();

/** Reads follow each other at once, and heartbeats after a second. */
function track(
  name: "Read" | "Heartbeat",
  durationsMs: number[],
  othersMs = 1,
  options = {},
): LatencyTracker {
  const tracker = new LatencyTracker(() => othersMs, options);
  let now = 0;
  for (const durationMs of durationsMs) {
    tracker.record(name, now, now + durationMs);
    now += durationMs + (name === "Heartbeat" ? 1_000 : 0);
  }
  return tracker;
}

describe("LatencyTracker", () => {
  it("finds a throttled peer, although most of its responses are fast", () => {
    expect(track("Read", repeat(4, [...repeat(20, [0.5]), 90])).isSlow).to.equal(true);
  });

  for (const [name, durationsMs, transitMs] of [
    ["an unknown peer", [], undefined],
    ["a near peer", [1, 2, 1], undefined],
    ["a busy peer", [5, ...repeat(8, [40])], undefined],
    ["a distant peer", [130, 60, 75], 60],
    ["a peer that has become distant", [1, ...repeat(10, [60])], 60],
  ] as const) {
    it(`gives ${name} a time in transit of ${transitMs}`, () => {
      expect(track("Heartbeat", [...durationsMs]).transitMs).to.equal(transitMs);
    });
  }

  it("notices from about a second of reads that a peer has become distant", () => {
    expect(track("Read", [...repeat(600, [1]), ...repeat(18, [60])]).transitMs).to.equal(60);
  });

  it("overlooks a single pause", () => {
    expect(track("Heartbeat", [1, 4_000])).to.include({ isSlow: false, staysSlow: false });
  });

  it("accepts a high latency if the other peers have it too", () => {
    expect(track("Heartbeat", repeat(30, [150]), 80)).to.include({
      isSlow: false,
      staysSlow: false,
    });
  });

  it("does not report a peer for its large reads", () => {
    expect(track("Read", repeat(1_000, [50])).staysSlow).to.equal(false);
  });

  describe("across regions", () => {
    const trackFar = (durationsMs: number[]) =>
      track("Heartbeat", durationsMs, 1, { spansRegions: true });

    it("avoids a distant peer, but does not report it", () => {
      for (const durationsMs of [
        [60, 75, 68],
        [300, 350, 330],
      ]) {
        expect(trackFar(repeat(20, durationsMs))).to.include({ isSlow: true, staysSlow: false });
      }
    });

    it("does not report a change to a longer route", () => {
      for (let count = 1; count < 30; count++) {
        expect(trackFar([...repeat(30, [1]), ...repeat(count, [60])]).staysSlow).to.equal(false);
      }
    });

    it("reports a throttled peer, and one that no distance explains", () => {
      expect(trackFar(repeat(8, [62, 150, 110, 240])).staysSlow).to.equal(true);
      expect(trackFar(repeat(20, [500])).staysSlow).to.equal(true);
    });
  });

  it("keeps its verdict after one prompt response", () => {
    expect(track("Heartbeat", [...repeat(8, [50]), 1])).to.include({
      isSlow: true,
      staysSlow: true,
    });
  });
});

describe("LatencyTracker on a fast network", () => {
  it("overlooks a few milliseconds, even if they are many times the latency of the others", () => {
    const tracker = new LatencyTracker(() => 0.2);
    for (let sentAt = 0; sentAt < 5_000; sentAt += 100) {
      tracker.record("Read", sentAt, sentAt + 3);
    }
    expect(tracker.isSlow).to.equal(false);
  });
});
