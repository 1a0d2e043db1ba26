import { setImmediate, setTimeout } from "node:timers/promises";
import type { Priority } from "@dnd/async";
import { expect } from "chai";
import { until } from "../_test_utils.ts";
import { createOutbox } from "./outbox.ts";
import { WriteQueue } from "./write_queue.ts";

const LARGE_BYTES = 500_000;

/** A queue whose batches stay in flight until the test ends them. */
function createQueue(transitMs?: number) {
  const batches: { keys: string; end: (error?: Error) => void }[] = [];
  const queue = new WriteQueue(
    (writes) =>
      new Promise((resolve, reject) => {
        const responses = writes.map(() => ({ isInSync: true }));
        const keys = writes.map(({ entry }) => entry.key).join("");
        batches.push({ keys, end: (error) => (error ? reject(error) : resolve(responses)) });
      }),
    createOutbox(() => transitMs),
  );

  let version = 0;
  const add = (key: string, bytes = 1, priority: Priority = "client") => {
    const entry = { key, version: String(++version), value: new Uint8Array(bytes) };
    queue.add({ entry, priority, routingDigest: undefined, repairedAt: 0 }, { receive() {} });
  };
  const sent = async (count: number) => {
    await until(`${count} batches are sent`, () => batches.length >= count);
    return batches.map(({ keys }) => keys);
  };
  return { queue, batches, add, sent };
}

describe("WriteQueue", () => {
  it("sends a client's small write while large and imported ones are in flight", async () => {
    const { add, sent } = createQueue();
    add("a", LARGE_BYTES);
    add("b", 1, "unpaced");
    await sent(1);

    add("c");

    expect(await sent(2)).to.deep.equal(["ab", "c"]);
  });

  for (const [name, bytes, transitMs] of [
    ["in the other lane", LARGE_BYTES, undefined],
    ["on a distant link", 1, 8],
  ] as const) {
    it(`keeps a write behind an earlier one of its key ${name}`, async () => {
      const { batches, add, sent } = createQueue(transitMs);
      add("a", bytes);
      await sent(1);

      add("a");
      add("b");
      expect(await sent(2)).to.deep.equal(["a", "b"]);

      batches[0]?.end();
      expect(await sent(3)).to.deep.equal(["a", "b", "a"]);
    });
  }

  it("keeps a large write behind a small one of its key, but out of the small lane", async () => {
    const { batches, add, sent } = createQueue();
    add("a");
    await sent(1);

    add("a", LARGE_BYTES);
    add("b");
    await setTimeout(20);
    expect(await sent(1)).to.deep.equal(["a"]);

    batches[0]?.end();
    expect(await sent(3)).to.have.members(["a", "a", "b"]);
    add("c");
    batches.find(({ keys }) => keys === "b")?.end();
    expect((await sent(4)).at(-1)).to.equal("c");
  });

  it("settles after a write that was overtaken, without waiting for later ones", async () => {
    const { queue, batches, add, sent } = createQueue();
    let settledCount = 0;
    add("a", LARGE_BYTES);
    void queue.settled().then(() => settledCount++);
    add("b");
    void queue.settled().then(() => settledCount++);
    await sent(2);

    add("c");
    batches[1]?.end();
    await sent(3);
    expect(settledCount).to.equal(0);

    batches[0]?.end(new Error("failed"));
    await setImmediate();
    expect(settledCount).to.equal(2);
  });

  it("has one capacity for both lanes", () => {
    const { queue, add } = createQueue();

    add("a", 64 * 1024 * 1024 - 300);

    expect(queue.hasRoomFor({ key: "b", version: "" })).to.equal(false);
  });
});
