import { setTimerSource } from "@dnd/async";
import { type Clock, createClock } from "@sinonjs/fake-timers";
import { expect } from "chai";
import { InstrumentedLevel } from "../_test_utils.ts";
import { VersionedMap } from "../versioned_map.ts";
import { SlowDiskDetector } from "./slow_disk_detector.ts";

describe("SlowDiskDetector", () => {
  let clock: Clock;
  let detector: SlowDiskDetector;
  let previous: ReturnType<typeof setTimerSource>;

  beforeEach(() => {
    clock = createClock();
    previous = setTimerSource(clock as unknown as typeof previous);
    detector = new SlowDiskDetector();
  });

  afterEach(() => setTimerSource(previous));

  /** Times writes of these durations, and returns the verdict after each. */
  function write(durationsMs: number[], { bytes = 100, isLoopBlocked = false } = {}): boolean[] {
    return durationsMs.map((durationMs) => {
      const end = detector.startWrite(bytes);
      clock[isLoopBlocked ? "jump" : "tick"](durationMs);
      end();
      return detector.isSlow;
    });
  }

  it("reports a disk after three slow writes, until three are fast again", () => {
    expect(write([2_500, 2_500, 2_500])).to.deep.equal([false, false, true]);
    expect(write([5, 5, 5])).to.deep.equal([true, true, false]);
  });

  it("draws the line at half a second", () => {
    expect(write([400, 400, 400])).not.to.include(true);
    expect(write([600, 600, 600])).to.include(true);
  });

  it("ignores isolated slow writes", () => {
    expect(write([60_000, 5, 5, 5, 5, 2_500, 2_500, 5])).not.to.include(true);
  });

  it("ignores the time in which the event loop was blocked", () => {
    expect(write([2_500, 2_500, 2_500], { isLoopBlocked: true })).not.to.include(true);
  });

  it("draws no conclusion from writes that are slow because they are large", () => {
    const large = { bytes: 50_000_000 };

    expect(write([2_500, 2_500, 2_500], large)).not.to.include(true);
    write([2_500, 2_500, 2_500]);
    expect(write([2_500, 2_500, 2_500], large)).not.to.include(false);
  });

  it("asks for a probe soon after a slow write, and otherwise rarely", () => {
    write([5]);
    clock.tick(1_000);
    expect(detector.isProbeDue).to.equal(false);

    write([2_500]);
    clock.tick(1_000);
    expect(detector.isProbeDue).to.equal(true);
  });
});

describe("A probe of the disk", () => {
  for (const [flushMs, expected] of [
    [0, { isSlow: false, flushCount: 1 }],
    [600, { isSlow: true, flushCount: 3 }],
  ] as const) {
    it(`judges a store that has just opened, with flushes of ${flushMs} ms`, async () => {
      const level = new InstrumentedLevel();
      await using map = await VersionedMap.open(level);
      const fsyncsBefore = level.fsyncCount;
      const clock = createClock();
      const delayNextWrite = () =>
        level.interceptNextWrite((write) => {
          clock.tick(flushMs);
          delayNextWrite();
          return write();
        });
      delayNextWrite();

      const real = setTimerSource();
      setTimerSource({
        ...(clock as unknown as typeof real),
        setImmediate,
      });
      await map.writer.assessDisk().finally(() => setTimerSource(real));

      const flushCount = level.fsyncCount - fsyncsBefore;
      expect({ isSlow: map.writer.isSlow, flushCount }).to.deep.equal(expected);
    });
  }

  it("flushes only a store that has been idle, and changes no key", async () => {
    const level = new InstrumentedLevel();
    await using map = await VersionedMap.open(level);
    await map.set("user1", "Jack");
    const fsyncsBefore = level.fsyncCount;

    await map.writer.probe();
    expect(level.fsyncCount).to.equal(fsyncsBefore);

    const real = setTimerSource();
    setTimerSource({ ...real, performance: { now: () => real.performance.now() + 60_000 } });
    await map.writer.probe().finally(() => setTimerSource(real));
    expect(level.fsyncCount).to.equal(fsyncsBefore + 1);
    expect(map.size).to.equal(1);
  });
});
