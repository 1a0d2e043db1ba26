import { rejects } from "node:assert/strict";
import { type Clock, install } from "@sinonjs/fake-timers";
import { expect } from "chai";
import { sleep } from "./delay.ts";
import { Pacer, SLICE_MS, type SliceOptions } from "./pacer.ts";
import { setTimerSource } from "./timers.ts";

describe("Pacer", () => {
  let clock: Clock;
  let pacer: Pacer;
  /** How long the store makes its callers wait. */
  let waitMs: number;
  let hasRequests: boolean;

  beforeEach(async () => {
    setTimerSource(globalThis);
    clock = install({
      toFake: ["setTimeout", "clearTimeout", "setInterval", "performance"],
      shouldClearNativeTimers: true,
    });
    pacer = new Pacer();
    waitMs = 100;
    hasRequests = true;
    setInterval(() => {
      if (hasRequests) {
        pacer.recordRequest();
      }
      pacer.recordWait(performance.now() - waitMs);
    }, 50);
    await clock.tickAsync(3_000);
  });

  afterEach(() => clock.uninstall());

  /** Returns the fraction of the time that each of some endless tasks gets. */
  async function measureShares(...tasks: SliceOptions[]): Promise<number[]> {
    const durationMs = 10_000;
    const end = performance.now() + durationMs;
    const shares = tasks.map(async (options) => {
      let sliceCount = 0;
      for (; performance.now() < end; sliceCount++) {
        await pacer.run(() => sleep(SLICE_MS), options);
      }
      return (sliceCount * SLICE_MS) / durationMs;
    });
    await clock.tickAsync(durationMs + 3_000);
    return Promise.all(shares);
  }

  it("divides a tenth of the time among the tasks while requests are slow", async () => {
    for (const share of await measureShares({}, {})) {
      expect(share).to.be.closeTo(0.05, 0.005);
    }
  });

  it("runs at full speed without requests, however slow the store is", async () => {
    hasRequests = false;
    expect((await measureShares({}))[0]).to.be.above(0.85);
  });

  it("raises the share step by step while requests are fast", async () => {
    waitMs = 5;
    await clock.tickAsync(3_000);
    expect(pacer.share).to.be.within(0.15, 0.5);
    await clock.tickAsync(60_000);
    expect(pacer.share).to.equal(1);
  });

  for (const [priority, isLoad] of [
    ["client", true],
    ["unpaced", false],
  ] as const) {
    it(`runs ${priority} work at once, and ${isLoad ? "yields" : "does not yield"} to it`, async () => {
      hasRequests = false;
      const [own, other = 0] = await measureShares({ priority }, {});
      expect([own, other < 0.5]).to.deep.equal([1, isLoad]);
    });
  }

  it("gives overdue work more time, without starving the other tasks", async () => {
    const [overdue, other] = await measureShares({ overdueMs: 180_000 }, {});
    expect(overdue).to.be.above(0.5);
    expect(other).to.be.above(0.04);
  });

  it("does not charge a slice for a long wait behind requests", async () => {
    const startedAt = performance.now();
    void pacer.run(() => sleep(200));
    const next = pacer.run(async () => performance.now() - startedAt);
    await clock.tickAsync(3_000);
    expect(await next).to.be.within(250, 500);
  });

  it("gives housekeeping the smallest share until the requests stop", async () => {
    waitMs = 5;
    await clock.tickAsync(60_000);
    expect(pacer.pauseAfterHousekeeping(10)).to.equal(90);

    hasRequests = false;
    await clock.tickAsync(1_000);
    expect(pacer.pauseAfterHousekeeping(10)).to.equal(0);
  });

  it("goes on when a slice hangs", async () => {
    void pacer.run(() => new Promise(() => {}));
    expect((await measureShares({}))[0]).to.be.above(0.07);
  });

  it("drops a waiting slice when its signal aborts", async () => {
    void pacer.run(() => sleep(SLICE_MS));
    const controller = new AbortController();
    const waiting = pacer.run(async () => expect.fail("It has run"), { signal: controller.signal });

    controller.abort(new Error("Cancelled"));

    await rejects(waiting, /Cancelled/);
  });
});
