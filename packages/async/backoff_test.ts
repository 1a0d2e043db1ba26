import { expect } from "chai";
import { Backoff } from "./backoff.ts";

describe("Backoff", () => {
  it("waits for up to 100 ms at first, and doubles that up to 3 s", () => {
    const backoff = new Backoff(3_600_000);

    for (const windowMs of [100, 200, 400, 800, 1_600, 3_000, 3_000, 3_000]) {
      expect(backoff.nextDelayMs()).to.be.within(windowMs / 2, windowMs);
    }
  });
});
