import { setTimerSource } from "@dnd/async";
import { type Clock, install } from "@sinonjs/fake-timers";
import { expect } from "chai";
import { MIN_PAUSE_MS, PauseDetector } from "./pause_detector.ts";

describe("PauseDetector", () => {
  let clock: Clock;
  let detector: PauseDetector;
  let idleTimeMs: number;
  let durationsMs: number[];

  beforeEach(() => {
    setTimerSource(globalThis);
    clock = install({
      toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "performance"],
      shouldClearNativeTimers: true,
    });
    idleTimeMs = 0;
    durationsMs = [];
    detector = new PauseDetector({ idleTimeMs: () => idleTimeMs });
    detector.onResume((durationMs) => durationsMs.push(durationMs));
    detector.start();
    clock.tick(1_000);
  });
  afterEach(() => {
    detector.stop();
    clock.uninstall();
  });

  /** Lets time pass without running a timer until the end, and returns when the pause began. */
  function pause(durationMs: number): number {
    const startedAt = performance.now();
    detector.recordProgress();
    clock.jump(durationMs);
    return startedAt;
  }

  function idle(durationMs: number): void {
    idleTimeMs += durationMs;
    clock.tick(durationMs);
  }

  const judgeNewRequest = () => detector.pausedSince(performance.now());

  it("takes neither idleness nor a short delay for a pause", () => {
    idle(60_000);
    pause(MIN_PAUSE_MS - 1);

    expect(detector.pausedSince(0)).to.equal(undefined);
    expect(durationsMs).to.deep.equal([]);
  });

  it("reports a pause once, and remembers it for the requests that preceded it", () => {
    const startedAt = pause(MIN_PAUSE_MS);
    idle(60_000);

    expect(durationsMs).to.deep.equal([MIN_PAUSE_MS]);
    expect(detector.pausedSince(startedAt - 10)).to.equal(startedAt);
  });

  it("notices a pause when a request is read before the timer has fired", () => {
    setTimerSource({ ...globalThis, performance: { now: () => 3_000 } });
    const since = detector.pausedSince(3_000);
    setTimerSource(globalThis);

    expect(since).to.equal(1_000);
  });

  it("suspects new requests until the event loop has been idle", () => {
    const startedAt = pause(2_000);
    clock.tick(300);
    const receivedAt = performance.now();
    expect(judgeNewRequest()).to.equal(startedAt);

    idle(10);
    expect(judgeNewRequest()).to.equal(undefined);
    expect(detector.pausedSince(receivedAt)).to.equal(startedAt);
  });

  for (const pauseMs of [MIN_PAUSE_MS, 60_000]) {
    it(`gives a node that is never idle 5 s to drain its sockets, after ${pauseMs} ms`, () => {
      const startedAt = pause(pauseMs);
      clock.tick(5_000);
      expect(judgeNewRequest()).to.equal(startedAt);

      clock.tick(300);
      expect(judgeNewRequest()).to.equal(undefined);
    });
  }

  it("reports a long turn of the event loop as lag, and not as a pause", () => {
    const startedAt = performance.now();
    clock.tick(1_000);
    expect(detector.hasLaggedSince(startedAt)).to.equal(false);

    pause(600);
    clock.tick(1_000);

    expect(detector.hasLaggedSince(startedAt)).to.equal(true);
    expect(judgeNewRequest()).to.equal(undefined);
  });

  it("dates a backlog from the first pause, if a second one interrupts the drain", () => {
    const startedAt = pause(2_000);
    // The event loop counts a pause as idle time if it was waiting for I/O.
    idleTimeMs += 2_000;
    pause(2_000);
    clock.tick(100);

    expect(judgeNewRequest()).to.equal(startedAt);
    expect(durationsMs).to.deep.equal([2_000, 2_000]);
  });

  it("judges each request by the first pause that it has sat through", () => {
    const starts = [1, 2, 3].map(() => {
      const startedAt = pause(2_000);
      idle(100);
      return startedAt;
    });

    expect(starts.map((startedAt) => detector.pausedSince(startedAt))).to.deep.equal(starts);
  });

  it("still suspects a request whose first pause it has forgotten", () => {
    for (let count = 0; count < 40; count++) {
      pause(1_000);
      idle(100);
    }

    expect(detector.pausedSince(0)).to.be.above(1_000);
  });

  it("detects nothing, and keeps no timer, once it has stopped", () => {
    pause(2_000);
    detector.stop();
    pause(6_000);

    expect(judgeNewRequest()).to.equal(undefined);
    expect(clock.countTimers()).to.equal(0);
  });
});
