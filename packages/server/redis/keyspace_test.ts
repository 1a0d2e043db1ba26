import { mock } from "node:test";
import { setImmediate } from "node:timers/promises";
import { invalidArgument } from "@dnd/api";
import { RequestCoordinator } from "@dnd/replication";
import { expect } from "chai";
import { useRedisNodes } from "./_test_utils.ts";
import type { RedisContext } from "./context.ts";
import { ReplicatedKeyspace } from "./keyspace.ts";

describe("DBSIZE among many tombstones", () => {
  const startNode = useRedisNodes();
  afterEach(() => mock.reset());

  it("reads the index only if the values are large", async () => {
    const { node, connect } = await startNode();
    const client = connect();
    const keys = Array.from({ length: 1_200 }, (_, index) => `key${index}`);
    for (let round = 0; round < 15; round++) {
      await Promise.all(keys.map((key) => node.delete(`${round}/${key}`)));
    }
    const count = mock.method(RequestCoordinator.prototype, "count").mock;

    await client.call("MSET", ...keys.flatMap((key) => [key, "x"]));
    expect([await client.call("DBSIZE"), count.callCount()]).to.deep.equal([":1200", 0]);

    await client.call("MSET", ...keys.flatMap((key) => [key, "x".repeat(3_000)]));
    expect([await client.call("DBSIZE"), count.callCount()]).to.deep.equal([":1200", 1]);
  });
});

describe("Commands that ignore the bytes of a value", () => {
  const startNode = useRedisNodes();
  afterEach(() => mock.reset());

  it("read only its header", async () => {
    const client = (await startNode()).connect();
    await client.call("SET", "key", "value");
    const executeRun = mock.method(RequestCoordinator.prototype, "executeRun").mock;

    for (const [name, reply] of Object.entries({
      EXISTS: ":1",
      TTL: ":-1",
      TYPE: "+string",
      STRLEN: ":5",
    })) {
      expect(await client.call(name, "key")).to.equal(reply);
    }
    expect(executeRun.callCount()).to.equal(0);
  });
});

describe("ReplicatedKeyspace", () => {
  const map = { size: 2_000, recordCount: 2_000 };

  it("shares a waiting count of the same keys, but not one that has started", async () => {
    let finish = (): void => {};
    const finished = new Promise<void>((resolve) => (finish = resolve));
    let startedCounts = 0;
    const coordinator = {
      list: async () => ({ entries: [], nextCursor: "more" }),
      // The result shows which count a caller has received.
      async count() {
        const keyCount = ++startedCounts;
        await finished;
        return { keyCount };
      },
    };
    const context = {
      core: { replicator: { coordinator }, map, settings: {} },
    } as unknown as RedisContext;
    const keyspace = new ReplicatedKeyspace(context);
    const count = (prefix: string, ...except: string[]) =>
      keyspace.count({ prefix, except: new Set(except) });

    const running = count("a/");
    await setImmediate();
    const waiting = [count("a/"), count("a/"), count("b/"), count("a/", "a/1")];
    await setImmediate();
    finish();

    const results = await Promise.all([running, ...waiting]);
    expect(results.map(({ keyCount }) => keyCount)).to.deep.equal([1, 2, 2, 3, 4]);
  });

  it("stops a shared count only when its last client has gone", async () => {
    const signals: AbortSignal[] = [];
    const coordinator = {
      list: async () => ({ entries: [], nextCursor: "more" }),
      count: ({ signal }: { signal: AbortSignal }) => new Promise(() => void signals.push(signal)),
    };
    const context = {
      core: { replicator: { coordinator }, map, settings: {} },
    } as unknown as RedisContext;
    const keyspace = new ReplicatedKeyspace(context);
    const clients = [new AbortController(), new AbortController()];
    const counts = Promise.allSettled(
      clients.map(({ signal }) => keyspace.count({ prefix: "a/", except: new Set() }, signal)),
    );

    for (const client of clients) {
      await setImmediate();
      expect(signals.map(({ aborted }) => aborted)).to.deep.equal([false]);
      client.abort(invalidArgument("The client has disconnected"));
    }
    await counts;

    expect(signals[0]?.aborted).to.equal(true);
  });
});
