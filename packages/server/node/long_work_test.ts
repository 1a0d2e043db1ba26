import { mock } from "node:test";
import { Pacer, TaskList } from "@dnd/async";
import { createClient } from "@dnd/client";
import { expect } from "chai";
import { generateKeys, TEST_TIMEOUT_MS } from "../_test_utils.ts";
import { openSocket } from "../http/_test_utils.ts";
import { RawClient } from "../redis/_test_utils.ts";
import { createTestCluster, type TestCluster } from "../testing.ts";
import type { DndNode } from "./dnd_node.ts";

/** More keys than fit on one page. */
const LINES = generateKeys(1100).map((key) =>
  JSON.stringify({ key: `redis/0/${key}`, value: "1" }),
);

describe("long work for a client", function () {
  this.timeout(TEST_TIMEOUT_MS);
  let cluster: TestCluster;
  let node: DndNode;
  let redis: RawClient;

  before(async () => {
    cluster = await createTestCluster({ nodes: 2, redisPort: 0, http: {} });
    [node] = cluster.nodes as [DndNode];
    redis = new RawClient(openSocket(node.redisAddress ?? "off"));
  });
  beforeEach(() => node.import(LINES));
  afterEach(() => mock.reset());
  after(() => {
    redis.socket.destroy();
    return cluster.close();
  });

  const works: Record<string, () => Promise<unknown>> = {
    import: async () => expect(await node.import(LINES)).to.include({ imported: LINES.length }),
    count: async () => expect(await redis.call("DBSIZE")).to.equal(`:${LINES.length}`),
    delete: async () =>
      expect(await node.deletePrefix("redis/", { w: "all" })).to.equal(LINES.length),
    async export() {
      const keys = new Set<string>();
      for await (const { key } of node.export()) {
        keys.add(key);
      }
      expect(keys.size).to.equal(LINES.length);
    },
    async scan() {
      expect([await redis.call("KEYS", "*y777"), await redis.read()]).to.deep.equal([
        "*1",
        "key777",
      ]);
    },
    async flush() {
      expect([await redis.call("FLUSHDB"), await redis.call("DBSIZE")]).to.deep.equal([
        "+OK",
        ":0",
      ]);
    },
  };

  for (const [kind, work] of Object.entries(works)) {
    it(`paces the task "${kind}", which no node takes for requests`, async () => {
      const requests = mock.method(Pacer.prototype, "recordRequest").mock;
      const slices = mock.method(Pacer.prototype, "run").mock;
      const starts = mock.method(TaskList.prototype, "start").mock;

      await work();

      const start =
        starts.calls.find(({ result }) => result?.kind === kind) ?? expect.fail("No task");
      expect((start.this as TaskList).running).not.to.include(start.result);
      expect(slices.callCount()).to.be.above(1);
      expect(requests.callCount()).to.equal(0);
    });
  }

  it("does not take a remote client's prefix delete for requests", async () => {
    const requests = mock.method(Pacer.prototype, "recordRequest").mock;
    await using client = createClient({ urls: [`http://${node.httpAddress}`] });

    expect(await client.deletePrefix("redis/", { w: "all" })).to.equal(LINES.length);
    expect(requests.callCount()).to.equal(0);
  });

  it("yields to an ordinary write on each of its replicas", async () => {
    const requests = mock.method(Pacer.prototype, "recordRequest").mock;
    await node.put("redis/0/key0", 1, { w: "all" });
    expect(new Set(requests.calls.map((call) => call.this)).size).to.equal(2);
  });

  it("reports a node's requests and its store's waits to the same pacer", async () => {
    const requests = mock.method(Pacer.prototype, "recordRequest").mock;
    const waits = mock.method(Pacer.prototype, "recordWait").mock;
    await node.put("redis/0/key0", 1, { w: "all" });
    const pacers = requests.calls.map((call) => call.this);
    expect(waits.calls.map((call) => call.this)).to.include.members(pacers);
    expect(pacers).to.include.members(waits.calls.map((call) => call.this));
  });
});
