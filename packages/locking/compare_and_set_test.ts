// The contract suite covers updates on real nodes. These tests need a load at a fixed rate, so they
// run in virtual time against a model of a node.
import assert from "node:assert/strict";
import { DndError, type ItemWithValue, type UpdateOptions, type Updater } from "@dnd/api";
import { Semaphore, sleep } from "@dnd/async";
import { expect } from "chai";
import { inVirtualTime } from "./_test_utils.ts";
import { runUpdate, type UpdateTarget } from "./compare_and_set.ts";

const REQUEST_MS = 5;
const TIMEOUT_MS = 10_000;

const increment = (count = 0) => count + 1;

/** Holds one counter, whose value is also its version, and serves one request at a time. */
class ModelNode {
  count = 0;
  readonly #cpu = new Semaphore(1);

  work(durationMs: number): Promise<unknown> {
    return this.#cpu.run(() => sleep(durationMs));
  }

  async entry<T>(): Promise<ItemWithValue<T>> {
    await this.work(REQUEST_MS);
    const version = String(this.count);
    const value = new TextEncoder().encode(version);
    return { value, version, contentType: "application/json" } as ItemWithValue<T>;
  }

  update(fn: Updater<number>, options: UpdateOptions = {}) {
    const write: UpdateTarget["write"] = async (value, { ifMatch }) => {
      await this.work(REQUEST_MS);
      if (ifMatch !== String(this.count)) {
        throw new DndError("precondition-failed", "The precondition failed");
      }
      this.count = value as number;
      return { version: String(this.count) } as Awaited<ReturnType<UpdateTarget["write"]>>;
    };
    return runUpdate({ key: "k", store: this, write }, fn, { timeoutMs: TIMEOUT_MS, ...options });
  }
}

describe("runUpdate()", () => {
  let node: ModelNode;

  beforeEach(() => {
    node = new ModelNode();
  });

  /** Starts updates at a fixed rate for 30 s, and returns how many have failed. */
  async function countFailures(
    perSecond: number,
    fn: Updater<number> = increment,
  ): Promise<number> {
    const outcomes = [];
    while (outcomes.length < 30 * perSecond) {
      outcomes.push(Promise.allSettled([node.update(fn)]));
      await sleep(1000 / perSecond);
    }
    return (await Promise.all(outcomes)).filter(([{ status }]) => status === "rejected").length;
  }

  /** Lets an update meet a conflict, and then hang in its function until its timeout. */
  async function startHangingRetry(): Promise<void> {
    const hang = new Promise<number>(() => {});
    void Promise.allSettled([
      node.update(increment),
      node.update((count) => (count === 0 ? 1 : hang)),
    ]);
    await sleep(100);
  }

  it("recovers from a pause of the node while updates keep arriving", () =>
    inVirtualTime(async () => {
      void node.work(4_000);

      expect(await countFailures(25)).to.equal(0);
      expect(node.count).to.equal(30 * 25);
    }));

  it("does not take one turn that has met a pause for the duration of the next", () =>
    inVirtualTime(async () => {
      void sleep(1_000).then(() => node.work(5_000));
      const burst = Array.from({ length: 100 }, () => node.update(increment));

      await Promise.all(burst);

      expect(node.count).to.equal(burst.length);
    }));

  it("retries ever more often as its timeout nears, so that other clients cannot starve it", () =>
    inVirtualTime(async () => {
      const startedAt = performance.now();
      const isBusy = () => performance.now() - startedAt < TIMEOUT_MS / 2;

      await node.update((count) => (isBusy() ? ++node.count : increment(count)));

      expect(node.count).to.be.above(50);
    }));

  it("keeps the node's full rate if updates arrive twice as fast", () =>
    inVirtualTime(async () => {
      const capacityPerSecond = 1000 / (2 * REQUEST_MS);

      await countFailures(2 * capacityPerSecond);

      expect(node.count).to.be.at.least(30 * capacityPerSecond);
    }));

  it("keeps its full rate under an overload of updates that need much of their timeout", () =>
    inVirtualTime(async () => {
      await countFailures(10, (count) => sleep(2_000).then(() => increment(count)));

      expect(node.count).to.be.at.least(15);
    }));

  it("runs a quick update behind slow ones, if no other could use its turn", () =>
    inVirtualTime(async () => {
      const slow = () => node.update((count) => sleep(2_000).then(() => increment(count)));
      void Promise.allSettled([slow(), slow(), slow()]);
      await sleep(5_950);

      expect(await node.update(increment, { timeoutMs: 2_000 })).to.include({ value: 4 });
    }));

  it("does not wait for another update unless there has been a conflict", () =>
    inVirtualTime(async () => {
      await Promise.all([node.update(increment), node.update(increment)]);
      const slow = node.update((count) => sleep(1_000).then(() => increment(count)));

      expect(await node.update(increment)).to.include({ value: 3 });
      expect(await slow).to.include({ value: 4 });
    }));

  it("does not wait for the turn of an update that it is nested in", () =>
    inVirtualTime(async () => {
      let callCount = 0;

      await node.update(async (count) => {
        // The first nested update causes a conflict, so the second runs within a turn.
        if (++callCount <= 2) {
          await node.update(increment);
        }
        return increment(count);
      });

      expect(node.count).to.equal(3);
    }));

  it("says that it has given up, after how many conflicts, and what to use instead", () =>
    inVirtualTime(async () => {
      const updated = node.update(() => ++node.count);

      await assert.rejects(updated, (error: DndError) => {
        expect(error).to.include({ code: "conflict", outcome: "not-applied", key: "k" });
        expect(error.message)
          .to.include(`Cannot update "k": gave up after ${node.count} conflicts`)
          .and.include("increment()");
        return true;
      });
    }));

  it("stops waiting for its turn at its timeout, and leaves the turn to the next", () =>
    inVirtualTime(async () => {
      await startHangingRetry();

      const impatient = node.update(increment, { timeoutMs: 2_000 });

      await assert.rejects(impatient, {
        code: "timeout",
        outcome: "not-applied",
        message: /gave up/,
      });
      expect(await node.update(increment)).to.include({ value: 2 });
    }));

  it("stops waiting for its turn when its signal aborts", () =>
    inVirtualTime(async () => {
      await startHangingRetry();
      const controller = new AbortController();
      const waiting = node.update(increment, { signal: controller.signal });

      controller.abort();

      await assert.rejects(waiting, { name: "AbortError" });
    }));
});
