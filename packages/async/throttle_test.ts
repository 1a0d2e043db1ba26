import { type Clock, install } from "@sinonjs/fake-timers";
import { expect } from "chai";
import { Pacer } from "./pacer.ts";
import { Throttle } from "./throttle.ts";
import { setTimerSource } from "./timers.ts";

describe("Throttle", () => {
  let clock: Clock;

  beforeEach(() => {
    setTimerSource(globalThis);
    clock = install({
      toFake: ["setTimeout", "clearTimeout", "performance"],
      shouldClearNativeTimers: true,
    });
  });
  afterEach(() => clock.uninstall());

  for (const total of [10_000, 1_000, 0]) {
    it(`spreads 10,000 items over its time, if they were estimated at ${total}`, async () => {
      const pacer = new Pacer();
      const throttle = new Throttle(pacer, { total, withinMs: 5_000 });
      const work = async () => {
        const slices = throttle.slicesOf(Array.from({ length: 10_000 }));
        while ((await slices.next()).done !== true) {
          pacer.recordRequest();
        }
        return performance.now();
      };

      const [endedAt] = await Promise.all([work(), clock.tickAsync(60_000)]);

      expect(endedAt).to.be.closeTo(5_000, 100);
    });
  }

  it("yields larger slices once the work is five seconds behind", async () => {
    const pacer = new Pacer();
    const throttle = new Throttle(pacer, { total: 1_000, withinMs: 60_000 });
    const slices = throttle.slicesOf(Array.from({ length: 1_000 }));

    for (const [delayMs, length] of [
      [4_000, 16],
      [2_000, 150],
    ] as const) {
      clock.tick(delayMs);
      pacer.recordRequest();
      expect((await slices.next()).value)
        .to.have.property("slice")
        .with.length(length);
    }
  });
});
