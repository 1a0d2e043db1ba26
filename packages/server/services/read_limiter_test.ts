import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { ReadLimiter } from "./read_limiter.ts";

describe("ReadLimiter", () => {
  /** Starts three reads. Each running read has a function in the result that finishes it. */
  function startReads(limiter: ReadLimiter): (() => void)[] {
    const running: (() => void)[] = [];
    for (let count = 0; count < 3; count++) {
      void limiter.run(() => new Promise<void>((resolve) => running.push(resolve)));
    }
    return running;
  }

  it("widens a batch once another has returned what it borrowed", async () => {
    const readAhead = { spareReads: 2 };
    const first = startReads(new ReadLimiter(readAhead, () => Infinity));
    const second = startReads(new ReadLimiter(readAhead, () => Infinity));
    assert.deepEqual([first.length, second.length], [3, 1]);

    [...first, ...second.splice(0)].forEach((finish) => finish());
    await setImmediate();
    assert.equal(second.length, 2);

    second.forEach((finish) => finish());
    await setImmediate();
    assert.equal(readAhead.spareReads, 2);
  });
});
