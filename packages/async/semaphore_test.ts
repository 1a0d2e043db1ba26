import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { Semaphore } from "./semaphore.ts";

describe("Semaphore", () => {
  it("runs tasks in order within its capacity, and an oversized one alone", async () => {
    const semaphore = new Semaphore(10);
    const totals: number[] = [];
    let total = 0;
    const run = (weight: number) =>
      semaphore.run(
        async () => {
          totals.push((total += weight));
          await setImmediate();
          total -= weight;
          throw new Error("A failure also frees the weight");
        },
        { weight },
      );

    await Promise.allSettled([4, 5, 20, 1].map(run));

    assert.deepEqual(totals, [4, 9, 20, 1]);
  });

  it("gives the turn of an aborted task to the next one", async () => {
    const semaphore = new Semaphore(10);
    const controller = new AbortController();
    void semaphore.run(() => new Promise(() => {}), { weight: 5 });
    const aborted = semaphore.run(() => assert.fail("It has started"), {
      weight: 10,
      signal: controller.signal,
    });
    const next = semaphore.run(() => setImmediate(), { weight: 5 });

    controller.abort();

    await assert.rejects(aborted, { name: "AbortError" });
    await next;
  });
});
