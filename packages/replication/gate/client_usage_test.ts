import { expect } from "chai";
import { useVirtualTime } from "./_test_utils.ts";
import { ClientUsage } from "./client_usage.ts";

describe("ClientUsage", () => {
  const time = useVirtualTime();

  function usageOf(counts: Record<string, number>): ClientUsage {
    const usage = new ClientUsage();
    for (const [id, count] of Object.entries(counts)) {
      Array.from({ length: count }, () => usage.record(id));
    }
    return usage;
  }

  it("finds no light client among equal ones", () => {
    expect(usageOf({ a: 100 }).isLight("a")).to.equal(false);
    expect(usageOf({ a: 90, b: 100, c: 110 }).isLight("a")).to.equal(false);
  });

  it("finds a light client beside a heavy one, however many others are nearly idle", () => {
    const idle = Object.fromEntries(Array.from({ length: 100 }, (_, index) => [`i${index}`, 1]));

    expect(usageOf({ heavy: 100, light: 10, ...idle }).isLight("light")).to.equal(true);
  });

  it("remembers a heavy client for some seconds", async () => {
    const usage = usageOf({ heavy: 100 });

    await time.clock.tickAsync(3_000);
    expect(usage.isLight("new")).to.equal(true);
    await time.clock.tickAsync(3_000);
    expect(usage.isLight("new")).to.equal(false);
  });
});
