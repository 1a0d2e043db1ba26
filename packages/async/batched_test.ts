import assert from "node:assert/strict";
import { install } from "@sinonjs/fake-timers";
import { expect } from "chai";
import { batched, DEFERRED, MAX_QUEUED_ITEMS } from "./batched.ts";
import { Linger } from "./linger.ts";
import { setTimerSource } from "./timers.ts";

const MIB = 1024 * 1024;

describe("batched", () => {
  it("groups concurrent items, up to a memory limit", async () => {
    const batches: number[][] = [];
    const submit = batched(
      async (sizesInMib: number[]) => {
        batches.push(sizesInMib);
        return sizesInMib;
      },
      { sizeOf: (sizeInMib) => sizeInMib * MIB },
    );

    const results = await Promise.all([1, 2, 9, 0, 1].map((size) => submit(size)));

    expect(results).to.deep.equal([1, 2, 9, 0, 1]);
    expect(batches).to.deep.equal([[1, 2], [9], [0, 1]]);
  });

  describe("that lingers", () => {
    const steady = new Array<number>(10).fill(2);

    for (const [name, arrivals, turnMs, expected] of [
      ["collects items until two turns have added none", [2, 0, 1, 1, 0, 0, 3], 1, [4, 3]],
      ["does not delay a single caller", [1, 0, 1, 0, 1], 1, [1, 1, 1]],
      ["delays a single item after a shared batch", [2, 0, 0, 0, 1, 1], 1, [2, 2]],
      ["starts a batch that is large enough", steady, 1, [16, 4]],
      ["starts a growing batch after 100 ms", steady, 25, [8, 8, 4]],
    ] as const) {
      it(name, async () => {
        setTimerSource(globalThis);
        const clock = install({ toFake: ["performance"] });
        const sizes: number[] = [];
        const run = async (items: number[]) => {
          sizes.push(items.length);
          return items;
        };
        const submit = batched(run, { linger: new Linger() });

        try {
          for (const count of [...arrivals, 0, 0]) {
            void submit.all(new Array<number>(count).fill(0));
            clock.tick(turnMs);
            await new Promise(setImmediate);
          }
        } finally {
          clock.uninstall();
        }
        expect(sizes).to.deep.equal(expected);
      });
    }
  });

  for (const [name, transitMs, durationMs, expected] of [
    ["runs one batch at a time by default", undefined, 60, [0, 60, 120]],
    ["spreads batches over their time in transit", 60, 60, [0, 15, 30, 45, 60, 75, 90]],
    ["runs at most four batches at once", 60, 200, [0, 15, 30, 45, 200]],
  ] as const) {
    it(name, async () => {
      setTimerSource(globalThis);
      const clock = install({
        toFake: ["setTimeout", "clearTimeout"],
        shouldClearNativeTimers: true,
      });
      const startTimes: number[] = [];
      const run = (items: number[]) => {
        startTimes.push(clock.now);
        return new Promise<number[]>((resolve) => setTimeout(resolve, durationMs, items));
      };
      const submit = batched(run, { transitMs: () => transitMs });

      try {
        while (clock.now < 500) {
          if (clock.now < 90) {
            void submit(clock.now);
          }
          await new Promise((resolve) => setImmediate(resolve));
          await clock.tickAsync(5);
        }
      } finally {
        clock.uninstall();
      }

      expect(startTimes).to.deep.equal(expected);
    });
  }

  it("does not search the whole backlog of one key for a batch that could overtake it", async () => {
    let visitCount = 0;
    const keyOf = (key: string) => {
      visitCount++;
      return key;
    };
    const submit = batched(() => new Promise<void[]>(() => {}), { transitMs: () => 4, keyOf });

    void submit.all(new Array<string>(20_000).fill("hot"));
    while (visitCount === 0) {
      await new Promise((resolve) => setTimeout(resolve));
    }

    expect(visitCount).to.be.below(2_000);
  });

  it("rejects only the item whose result is an error", async () => {
    const submit = batched(async (items: number[]) =>
      items.map((item) => (item < 0 ? new Error("negative") : item)),
    );

    const results = await Promise.all([1, -1, 2].map((item) => submit(item).catch(String)));

    expect(results).to.deep.equal([1, "Error: negative", 2]);
  });

  it("rejects every item of a failed batch, and still runs the next batch", async () => {
    let batchCount = 0;
    const submit = batched(async (items: number[]) => {
      batchCount++;
      if (batchCount === 1) {
        throw new Error("failed");
      }
      return items;
    });

    const results = await Promise.all([1, 2].map((item) => submit(item).catch(String)));

    expect(results).to.deep.equal(["Error: failed", "Error: failed"]);
    expect(await submit(3)).to.equal(3);
  });

  it("reports the result or the error of each of several items", async () => {
    const odd = new Error("odd");
    const halve = batched(
      async (numbers: number[]) => numbers.map((number) => (number % 2 === 0 ? number / 2 : odd)),
      { sizeOf: (number) => number, maxQueuedBytes: 10 },
    );

    const [first, second, third] = await halve.all([4, 3, 8]);

    expect([first, second]).to.deep.equal([2, odd]);
    expect(third).to.include({ code: "too-many-requests" });
    expect(await halve.all([])).to.deep.equal([]);
  });

  it("refuses an item beyond its capacity in bytes, until the queue has drained", async () => {
    const submit = batched(async (sizes: number[]) => sizes, {
      sizeOf: (size) => size,
      maxQueuedBytes: 10,
    });

    const accepted = [submit(6), submit(4), submit(1, { ignoreCapacity: true })];
    await assert.rejects(submit(1), { code: "too-many-requests" });

    expect(await Promise.all(accepted)).to.deep.equal([6, 4, 1]);
    expect(await submit(10)).to.equal(10);
  });

  it("refuses an item beyond its capacity in items", async () => {
    const submit = batched(async (items: number[]) => items);

    const accepted = Array.from({ length: MAX_QUEUED_ITEMS }, (_, item) => submit(item));
    await assert.rejects(submit(0), { code: "too-many-requests" });
    await Promise.all(accepted);
  });

  it("drops an abandoned item that is waiting, but not one that is running", async () => {
    const controller = new AbortController();
    const { signal } = controller;
    const processed: number[] = [];
    const submit = batched(
      async (items: number[]) => {
        controller.abort("abandoned");
        processed.push(...items);
        return items;
      },
      { sizeOf: () => 4 * MIB },
    );

    const results = [submit(1, { signal }), submit(2, { signal }).catch(String), submit(3)];

    expect(await Promise.all(results)).to.deep.equal([1, "abandoned", 3]);
    expect(processed).to.deep.equal([1, 3]);
  });

  it("runs deferred items again in their order, after resolving the others", async () => {
    const log: string[] = [];
    const submit = batched<string, string>(async (items) => {
      log.push(`run ${items.join("")}`);
      return items.map((item, position) => (position === 0 ? item : DEFERRED));
    });

    await Promise.all(["a", "b", "c"].map(async (item) => log.push(await submit(item))));

    expect(log).to.deep.equal(["run abc", "a", "run bc", "b", "run c", "c"]);
  });
});
