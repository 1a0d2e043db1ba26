import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { mock } from "node:test";
import { setImmediate } from "node:timers/promises";
import { DEFAULT_TIMEOUT_MS, invalidArgument } from "@dnd/api";
import { RequestCoordinator, type WriteAck } from "@dnd/replication";
import { expect } from "chai";
import { eventually, GENEROUS_TIMEOUT, TEST_TIMEOUT_MS } from "../_test_utils.ts";
import { useRedisNodes } from "./_test_utils.ts";
import type { RedisContext } from "./context.ts";
import { ReplicatedKeyspace } from "./keyspace.ts";

describe("DBSIZE among many tombstones", () => {
  const startNode = useRedisNodes();
  afterEach(() => mock.reset());

  it("reads the index only if the values are large @slow", async () => {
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
    const executeAll = mock.method(RequestCoordinator.prototype, "executeAll").mock;

    for (const [name, reply] of Object.entries({
      EXISTS: ":1",
      TTL: ":-1",
      TYPE: "+string",
      STRLEN: ":5",
    })) {
      expect(await client.call(name, "key")).to.equal(reply);
    }
    expect(executeAll.callCount()).to.equal(0);
  });
});

describe("A command on many keys", () => {
  const startNode = useRedisNodes();
  afterEach(() => mock.reset());

  it("gets more time than one on a single key", async () => {
    const client = (await startNode()).connect();
    // eslint-disable-next-line @typescript-eslint/unbound-method
    const { readKeys } = RequestCoordinator.prototype;
    let remainingMs = 0;
    const spy: typeof readKeys = function (this: RequestCoordinator, keys, options) {
      remainingMs = options?.request?.remainingMs ?? 0;
      return readKeys.call(this, keys, options);
    };
    mock.method(RequestCoordinator.prototype, "readKeys", spy);

    await client.call("EXISTS", ...Array.from({ length: 2_000 }, (_, index) => `key${index}`));

    expect(remainingMs).to.be.above(DEFAULT_TIMEOUT_MS);
  });
});

describe("SET with an absolute expiry time", () => {
  const startNode = useRedisNodes();
  afterEach(() => mock.reset());

  it("is an unconditional write that keeps the exact time", async () => {
    const client = (await startNode()).connect();
    const executeRun = mock.method(RequestCoordinator.prototype, "executeRun").mock;
    const expiresAt = Date.now() + 60_000;

    await client.call("SET", "key", "value", "PXAT", String(expiresAt));

    expect(executeRun.calls.map((call) => call.arguments[0]?.[0]?.op)).to.deep.equal(["put"]);
    expect(await client.call("PEXPIRETIME", "key")).to.equal(`:${expiresAt}`);
  });

  it("is a delete with a full grace period if the time has passed", async () => {
    const client = (await startNode()).connect();
    await client.call("SET", "key", "old");
    const executeRun = mock.method(RequestCoordinator.prototype, "executeRun").mock;

    expect(await client.call("SET", "key", "new", "PXAT", "1")).to.equal("+OK");

    const [{ value }] = (await executeRun.calls[0]?.result) as [PromiseFulfilledResult<WriteAck>];
    expect([value.entry.value, value.entry.expiresAt]).to.deep.equal([undefined, undefined]);
    expect(await client.call("EXISTS", "key")).to.equal(":0");
  });
});

describe("A Redis port at the level one, without a majority", function () {
  this.timeout(TEST_TIMEOUT_MS);

  const startNode = useRedisNodes();
  let directory: string;

  before(async () => (directory = await mkdtemp(join(tmpdir(), "dnd-keyspace-"))));
  after(() => rm(directory, { recursive: true, force: true }));

  it("serves a pipeline of SET, GET and DEL, and refuses the updates between them", async () => {
    const options = { profile: "local", redisConsistency: "one" } as const;
    const { node, connect } = await startNode({ ...options, dataDir: join(directory, "node") });
    const seeds = [node.gossipAddress];
    const peer = await startNode({ ...options, seeds, dataDir: join(directory, "peer") });
    await peer.node.ready(GENEROUS_TIMEOUT);
    await eventually(async () => {
      expect((await node.cluster()).members).to.have.length(2);
      expect(await node.ring()).to.include({ health: "healthy", pendingPartitions: 0 });
    });
    await peer.node.close();
    const client = connect();

    const commands = ["SET k 1", "GET k", "INCR k", "GET k", "SET k 5", "INCR k", "DEL k", "QUIT"];
    await client.write(`${commands.join("\r\n")}\r\n`);

    const replies = (await client.readAll()).map((reply) =>
      String(reply).includes("No quorum") ? "refused" : reply,
    );
    expect(replies).to.deep.equal(["+OK", "1", "refused", "1", "+OK", "refused", ":1", "+OK"]);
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
