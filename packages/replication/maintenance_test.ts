import { mock } from "node:test";
import { performance, sleep } from "@dnd/async";
import { expect } from "chai";
import { LiveCluster } from "./_test_utils.ts";
import { AntiEntropyScheduler } from "./anti_entropy/scheduler.ts";

describe("MaintenanceLoop", () => {
  afterEach(() => mock.reset());

  it("shortens the pause between its cycles while repairs are waiting", async () => {
    await using cluster = new LiveCluster();
    await cluster.add();
    const startTimes: number[] = [];
    mock.method(AntiEntropyScheduler.prototype, "runCycle", async () => {
      startTimes.push(performance.now());
      return { sessions: new Map(), reconciled: new Map(), hasBacklog: startTimes.length === 1 };
    });

    await sleep(3_000);

    const [first = NaN, second = NaN, third = NaN] = startTimes;
    expect(second - first).to.be.within(50, 200);
    expect(third - second).to.be.at.least(900);
  });
});
