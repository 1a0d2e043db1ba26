import { performance } from "@dnd/async";
import { expect } from "chai";
import { useVirtualTime } from "./_test_utils.ts";
import { ClientRequest } from "./client_request.ts";
import { FairQueue } from "./fair_queue.ts";
import { RunningLimit } from "./running_limit.ts";

const STEP_MS = 50;

describe("RunningLimit", () => {
  const time = useVirtualTime();

  /**
   * Keeps a queue full for two minutes, and returns how many operations run on average in
   * the last.
   *
   * @param latencyOf how long an operation takes, given how many are running and have started
   */
  async function settle(
    latencyOf: (runningCount: number, index: number) => number,
    { isSaturated }: { isSaturated: boolean },
  ): Promise<number> {
    const queue = new FairQueue(1_000);
    const limit = new RunningLimit(queue);
    let running: { startedAt: number; index: number; count: number }[] = [];
    let startedCount = 0;
    let lateSum = 0;

    for (let elapsedMs = 0; elapsedMs < 120_000; elapsedMs += STEP_MS) {
      while (queue.waitingCount < 1_000) {
        void queue.acquire(new ClientRequest()).then(() =>
          running.push({
            startedAt: performance.now(),
            index: startedCount++,
            count: queue.runningCount,
          }),
        );
      }
      limit.recordWait();
      if (isSaturated) {
        // Unlike a tick, this runs the timers only afterwards, and so late.
        time.clock.jump(STEP_MS);
      }
      await time.clock.tickAsync(isSaturated ? 0 : STEP_MS);

      lateSum += elapsedMs >= 60_000 ? queue.runningCount : 0;
      const { ended = [], open = [] } = Object.groupBy(running, ({ startedAt, index }) =>
        performance.now() - startedAt >= latencyOf(running.length, index) ? "ended" : "open",
      );
      running = open;
      for (const { startedAt, count } of ended) {
        limit.recordEnd(performance.now() - startedAt, count);
        queue.release();
      }
    }
    return lateSum / (60_000 / STEP_MS);
  }

  it("runs as many operations as a saturated CPU ends in about 300 ms", async () => {
    expect(await settle((count) => count * 10, { isSaturated: true })).to.be.within(20, 45);
    expect(await settle((count) => count, { isSaturated: true })).to.be.within(150, 450);
  });

  it("runs a few however slow the CPU is", async () => {
    expect(await settle((count) => count * 100, { isSaturated: true })).to.be.within(16, 32);
  });

  it("does not rise however slow other work makes the operations", async () => {
    expect(await settle((count) => 1_000 + count, { isSaturated: true })).to.be.within(16, 32);
  });

  it("leaves the lowest limit if operations are slower than the late loop explains", async () => {
    expect(await settle(() => 3_000, { isSaturated: true })).to.be.above(24);
  });

  it("is not misled by operations that end at once", async () => {
    const latencyOf = (_count: number, index: number) => (index % 10 === 0 ? 0 : 350);

    // The limit falls now and then, to measure the base latency again.
    expect(await settle(latencyOf, { isSaturated: true })).to.be.above(100);
  });

  it("hardly limits slow operations if the loop is late for another reason", async () => {
    expect(await settle(() => 350, { isSaturated: true })).to.be.above(500);
  });

  it("does not limit operations that are slow because the replicas are far away", async () => {
    expect(await settle(() => 800, { isSaturated: false })).to.equal(1_000);
  });
});
