import { expect } from "chai";
import { connect, MemoryHost } from "./_test_host.ts";

describe("Scheduler", () => {
  it("charges a value once, however often its change is evaluated", async () => {
    let reservedBytes = 0;
    const send = connect(new MemoryHost(), (bytes) => {
      reservedBytes += bytes;
      return true;
    });

    await send(`APPEND a ${"x".repeat(50)}`);
    const baseline = reservedBytes;
    await send(`APPEND b ${"x".repeat(60)}`);

    expect(reservedBytes - 2 * baseline).to.equal(10);
  });
});
