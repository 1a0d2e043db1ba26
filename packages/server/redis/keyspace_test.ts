import { setImmediate } from "node:timers/promises";
import { expect } from "chai";
import type { RedisContext } from "./context.ts";
import { ReplicatedKeyspace } from "./keyspace.ts";

describe("ReplicatedKeyspace", () => {
  it("shares a waiting count of the same keys, but not one that has started", async () => {
    let finish = (): void => {};
    const finished = new Promise<void>((resolve) => (finish = resolve));
    let startedCounts = 0;
    const replicator = {
      list: async () => ({ entries: [], nextCursor: "more" }),
      // The result shows which count a caller has received.
      async count() {
        const keyCount = ++startedCounts;
        await finished;
        return { keyCount };
      },
    };
    const context = { core: { replicator, settings: {} } } as unknown as RedisContext;
    const keyspace = new ReplicatedKeyspace(context);
    const count = (prefix: string, ...except: string[]) => keyspace.count(prefix, new Set(except));

    const running = count("a/");
    await setImmediate();
    const waiting = [count("a/"), count("a/"), count("b/"), count("a/", "a/1")];
    await setImmediate();
    finish();

    const results = await Promise.all([running, ...waiting]);
    expect(results.map(({ keyCount }) => keyCount)).to.deep.equal([1, 2, 2, 3, 4]);
  });
});
