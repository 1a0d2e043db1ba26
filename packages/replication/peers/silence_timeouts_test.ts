import { type Clock, install } from "@sinonjs/fake-timers";
import { expect } from "chai";
import { SilenceTimeouts } from "./silence_timeouts.ts";

describe("SilenceTimeouts", () => {
  let clock: Clock;
  beforeEach(() => {
    clock = install({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  });
  afterEach(() => clock.uninstall());

  for (const [timeoutMs, movingMs, silenceMs] of [
    [1_000, 0, 1_000],
    [5_000, 0, 5_000],
    [5_000, 12_000, 5_000],
    [5_000, 40_000, 10_000],
    [5_000, 600_000, 20_000],
  ] as const) {
    it(`allows ${silenceMs} ms of silence after ${movingMs} ms of progress`, async () => {
      const timeouts = new SilenceTimeouts();
      // This leaves its timer to the next operation.
      await timeouts.run(() => Promise.resolve(), 5_000);
      await clock.tickAsync(2_000);

      const startedAt = performance.now();
      const transfer = (_signal: AbortSignal, onProgress: () => void) => {
        for (let delayMs = movingMs; delayMs > 0; delayMs -= 4_000) {
          setTimeout(onProgress, delayMs);
        }
        return new Promise<never>(() => {});
      };
      const ended = timeouts.run(transfer, timeoutMs).catch(() => performance.now() - startedAt);
      await clock.runAllAsync();

      expect(await ended).to.equal(movingMs + silenceMs);
    });
  }
});
