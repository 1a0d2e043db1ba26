import { setTimerSource } from "@dnd/async";
import { install } from "@sinonjs/fake-timers";
import { expect } from "chai";
import { CutOffMonitor } from "./watch_cut_off.ts";

describe("CutOffMonitor", () => {
  it("keeps a stream twice as long after each attempt to leave, up to a minute", async () => {
    const clock = install({ toFake: ["setTimeout", "clearTimeout", "performance"] });
    setTimerSource(globalThis);
    const issues = [{ code: "quorum-unavailable", message: "" } as const];
    const monitor = new CutOffMonitor({ readiness: async () => ({ ready: false, issues }) });
    const seconds: number[] = [];

    try {
      const remove = monitor.add(0, () => seconds.push(performance.now() / 1000));
      await clock.tickAsync(200_000);
      remove();
    } finally {
      clock.uninstall();
      setTimerSource();
    }

    expect(seconds).to.deep.equal([1, 3, 7, 15, 31, 63, 123, 183]);
  });
});
