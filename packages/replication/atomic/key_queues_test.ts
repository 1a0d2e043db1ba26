import { DEFERRED, type ItemResult } from "@dnd/async";
import { expect } from "chai";
import * as fc from "fast-check";
import { setImmediate } from "node:timers/promises";
import { KeyQueues, type QueuedItem } from "./key_queues.ts";

interface Item extends QueuedItem {
  id: number;
}

function itemOf(id: number, keys: string, signal = new AbortController().signal): Item {
  return { id, keys: [...keys], bytes: 0, signal };
}

describe("KeyQueues", () => {
  it("runs the items that share a key as one batch, beside the others", async () => {
    const batches: number[][] = [];
    const queues = new KeyQueues(async (items: Item[]) => {
      batches.push(items.map(({ id }) => id));
      return items.map(() => "done");
    });

    await Promise.all(["ab", "x", "cb", "cc"].map((keys, id) => queues.add(itemOf(id, keys))));

    expect(batches).to.deep.equal([[0, 2, 3], [1]]);
  });

  it("starts the items behind one that is dropped while it waits for another key", async () => {
    const queues = new KeyQueues((items: Item[]) =>
      items[0]?.id === 0 ? new Promise<never>(() => {}) : Promise.resolve(["done"]),
    );
    const caller = new AbortController();
    void queues.add(itemOf(0, "a"));
    await setImmediate();
    const dropped = queues.add(itemOf(1, "ab", caller.signal)).catch(() => "dropped");
    const behind = queues.add(itemOf(2, "b"));
    await setImmediate();

    caller.abort();

    expect(await Promise.all([dropped, behind])).to.deep.equal(["dropped", "done"]);
  });

  it("fails a batch that defers all its items, instead of running it forever", async () => {
    const queues = new KeyQueues(async (items: Item[]) => items.map(() => DEFERRED));

    const outcome = await queues.add(itemOf(0, "a")).catch(String);

    expect(outcome).to.include("Invariant violated");
  });

  it("drops an item that its batch defers because it has aborted meanwhile", async () => {
    const caller = new AbortController();
    const queues = new KeyQueues(async (items: Item[]) => {
      caller.abort("left");
      return items.map(() => DEFERRED);
    });

    expect(await queues.add(itemOf(0, "a", caller.signal)).catch(String)).to.equal("left");
  });

  /** Each shape yields the keys of its items, for a size. */
  const shapes: Record<string, (size: number) => string[][]> = {
    "keys of transactions that wait for each other": (size) => {
      const keys = Array.from({ length: size }, (_, index) => `key${index}`);
      return [keys, keys.toReversed(), keys];
    },
    "keys of a transaction that waits for an update of each": (size) => {
      const keys = Array.from({ length: size }, (_, index) => `key${index}`);
      return [...keys.map((key) => [key]), keys];
    },
    "waiters of one key": (size) => Array.from({ length: size }, () => ["key"]),
  };

  for (const [name, keysFor] of Object.entries(shapes)) {
    it(`does work in proportion to the ${name}`, async () => {
      const countKeyReads = async (size: number) => {
        let readCount = 0;
        const counting: ProxyHandler<string[]> = {
          get: (...access) => (readCount++, Reflect.get(...access) as unknown),
        };
        const queues = new KeyQueues(async (items: Item[]) => items.map(() => "done"));
        const items = keysFor(size).map((keys, id) => ({
          ...itemOf(id, ""),
          keys: new Proxy(keys, counting),
        }));
        await Promise.all(items.map((item) => queues.add(item)));
        return readCount;
      };

      expect(await countKeyReads(4_800)).to.be.below(5 * (await countKeyReads(1_200)));
    });
  }

  it("runs every item once, in the order of each key, and no key twice at a time", async () => {
    const arbitraryItem = fc.record({
      keys: fc.shuffledSubarray([..."abcde"], { minLength: 1, maxLength: 3 }),
      arrivesLater: fc.boolean(),
      defersRest: fc.boolean(),
    });
    await fc.assert(
      fc.property(fc.array(arbitraryItem, { maxLength: 30 }), async (plan) => {
        const inUse = new Set<string>();
        const order: Item[] = [];
        const queues = new KeyQueues(async (items: Item[]): Promise<ItemResult<number>[]> => {
          const keys = new Set(items.flatMap((item) => item.keys));
          expect([...keys].filter((key) => inUse.has(key))).to.deep.equal([]);
          keys.forEach((key) => inUse.add(key));
          await setImmediate();
          keys.forEach((key) => inUse.delete(key));

          const count = items.findIndex(({ id }) => plan[id]?.defersRest) + 1 || items.length;
          order.push(...items.slice(0, count));
          return items.map(({ id }, position) => (position < count ? id : DEFERRED));
        });

        const results: Promise<number>[] = [];
        for (const [id, { keys, arrivesLater }] of plan.entries()) {
          await (arrivesLater ? setImmediate() : undefined);
          results.push(queues.add(itemOf(id, keys.join(""))));
        }

        expect(await Promise.all(results)).to.deep.equal([...plan.keys()]);
        for (const key of "abcde") {
          const ids = order.filter(({ keys }) => keys.includes(key)).map(({ id }) => id);
          expect(ids).to.deep.equal([...plan.keys()].filter((id) => plan[id]?.keys.includes(key)));
          expect(queues.countOf(key)).to.equal(0);
        }
      }),
    );
  });
});
