import { type Clock, install } from "@sinonjs/fake-timers";
import { expect } from "chai";
import { sleep } from "./delay.ts";
import { Stopwatch } from "./stopwatch.ts";
import { setTimerSource } from "./timers.ts";

describe("Stopwatch", () => {
  let clock: Clock;

  beforeEach(() => {
    clock = install({ toFake: ["setTimeout", "clearTimeout", "performance"] });
    setTimerSource(globalThis);
  });

  afterEach(() => {
    clock.uninstall();
    setTimerSource();
  });

  it("counts overlapping waits once, and failed and unfinished ones too", async () => {
    const stopwatch = new Stopwatch();

    stopwatch.time(sleep(10));
    stopwatch.time(sleep(30).then(() => Promise.reject(new Error("failed"))));
    await clock.tickAsync(100);
    stopwatch.time(sleep(50));
    await clock.tickAsync(5);

    expect(stopwatch.elapsedMs).to.equal(35);
  });
});
