import { expect } from "chai";
import { useVirtualTime } from "../failover/_test_utils.ts";
import { HedgeDelay, MIN_DELAY_MS } from "./hedge_delay.ts";

describe("HedgeDelay", () => {
  const time = useVirtualTime();

  function record(
    delay: HedgeDelay,
    latencyMs: number,
    { count = 1, intervalMs = 100 } = {},
  ): number {
    for (let index = 0; index < count; index++) {
      time.clock.tick(intervalMs);
      delay.addSample(latencyMs, delay.ms);
    }
    return delay.ms;
  }

  it("falls to its minimum while responses are fast", () => {
    expect(record(new HedgeDelay(), 1, { count: 50 })).to.equal(MIN_DELAY_MS);
    expect(record(new HedgeDelay(1_000), 1, { count: 50 })).to.equal(1_000);
  });

  it("rises above a slow response, but at most doubles with each", () => {
    const delay = new HedgeDelay();

    expect([1, 2, 3, 4].map(() => record(delay, 1_000))).to.deep.equal([400, 800, 1_500, 1_500]);
  });

  it("forgets a slow response neither in a burst nor with one fast response after a pause", () => {
    const delay = new HedgeDelay();
    record(delay, 1_000, { count: 3 });

    expect(record(delay, 1, { count: 1_000, intervalMs: 0 })).to.equal(1_500);
    expect(record(delay, 1, { intervalMs: 60_000 })).to.be.above(1_000);
  });
});
