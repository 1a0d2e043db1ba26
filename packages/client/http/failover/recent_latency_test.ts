import { performance } from "@dnd/async";
import { expect } from "chai";
import { useVirtualTime } from "./_test_utils.ts";
import { RecentLatency } from "./recent_latency.ts";

describe("RecentLatency", () => {
  const time = useVirtualTime();

  it("goes by a slow probe for a while, if no call is answered", async () => {
    const latency = new RecentLatency();
    latency.recordAnswer(5);
    await time.clock.tickAsync(1);
    const sentAt = performance.now();
    await time.clock.tickAsync(1_500);

    latency.recordProbe(sentAt);

    expect(latency.ms).to.equal(1_500);
    await time.clock.tickAsync(10_000);
    expect(latency.ms).to.equal(5);
  });

  it("takes one refusal for an overload only if it was slow, and only for a while", async () => {
    const latency = new RecentLatency();

    latency.recordRefusal(5);
    expect(latency.isOverloaded).to.equal(false);
    latency.recordRefusal(1_000);
    expect(latency.isOverloaded).to.equal(true);
    await time.clock.tickAsync(6_000);
    expect(latency.isOverloaded).to.equal(false);
  });
});
