import assert from "node:assert/strict";
import type { AdminApi, KeyValue } from "@dnd/api";
import { createClient } from "@dnd/client";
import { expect } from "chai";
import { GENEROUS_TIMEOUT, TEST_TIMEOUT_MS } from "../_test_utils.ts";
import { openSocket, useNode } from "../http/_test_utils.ts";
import { RawClient } from "../redis/_test_utils.ts";

const DATA_CALLS: Record<string, (store: KeyValue & AdminApi) => Promise<unknown>> = {
  get: (store) => store.get("a"),
  "quorum get": (store) => store.get("a", { r: "quorum" }),
  put: (store) => store.put("a", 1),
  delete: (store) => store.delete("a"),
  touch: (store) => store.touch("a"),
  increment: (store) => store.increment("a"),
  "increment at w=one": (store) => store.increment("a", { w: "one" }),
  patch: (store) => store.patch("a", {}),
  update: (store) => store.update("a", () => 1),
  lock: (store) => store.lock("a", { waitMs: 0 }),
  list: (store) => store.list(),
  entries: (store) => store.entries().next(),
  deletePrefix: (store) => store.deletePrefix("a"),
  batch: (store) => store.batch([{ op: "get", key: "a" }]),
  watch: (store) => store.watch().next(),
  export: (store) => store.export().next(),
  import: (store) => store.import(['{"key":"a","encoding":"json","value":1}']),
  explain: (store) => store.explain("a"),
  setRing: (store) => store.setRing({ replicas: 1 }),
};

const DATA_COMMANDS = [
  "GET a",
  "SET a 1",
  "MGET a b",
  "MSET a 1 b 2",
  "DEL a b",
  "INCR a",
  "HGETALL a",
  "RENAME a b",
  "DBSIZE",
  "SCAN 0",
  "KEYS *",
  "FLUSHDB",
  "FLUSHALL",
  "INFO keyspace",
  "EVAL return(redis.call('get',KEYS[1])) 1 a",
  `EVALSHA ${"0".repeat(40)} 1 a`,
  "SCRIPT LOAD return(2)",
];

describe("A node that is waiting for a cluster", function () {
  this.timeout(TEST_TIMEOUT_MS);
  const api = useNode({ redisPort: 0, seeds: ["127.0.0.1:1"] });
  let redis: RawClient;

  before(() => {
    redis = new RawClient(openSocket(api.node.redisAddress ?? ""));
  });
  after(() => redis.socket.destroy());

  /** The calls run at the same time, because the client takes seconds to give up on each. */
  async function expectRefusals(store: KeyValue & AdminApi): Promise<void> {
    await Promise.all(
      Object.entries(DATA_CALLS).map(([name, call]) =>
        assert.rejects(call(store), { code: "not-ready" }, name),
      ),
    );
  }

  it("refuses every data call of the embedded API", () => expectRefusals(api.node));

  it("refuses every data request over HTTP @slow", async () => {
    const urls = [`http://${api.node.httpAddress}`];
    await using client = createClient({ urls, ...GENEROUS_TIMEOUT });

    await expectRefusals(client);
  });

  for (const command of DATA_COMMANDS) {
    it(`answers ${command} with LOADING`, async () => {
      expect(await redis.call(...command.split(" "))).to.match(/^-LOADING /);
    });
  }

  it("answers a transaction with LOADING", async () => {
    await redis.call("MULTI");
    await redis.call("INCR", "a");
    await redis.call("SET", "b", "1");

    expect(await redis.call("EXEC")).to.match(/^-LOADING /);
  });

  it("ends a watch that was aborted without an error", async () => {
    const watch = api.node.watch({ signal: AbortSignal.abort() });

    expect(await watch.next()).to.include({ done: true });
  });

  it("is live and can be monitored, but is not ready", async () => {
    for (const path of ["/health", "/cluster", "/cluster/history", "/ring", "/metrics"]) {
      expect(await api.request(`GET ${path}`), path).to.include({ status: 200 });
    }
    expect(await api.request("GET /health/ready")).to.include({ status: 503 });
    expect(await api.node.metrics()).to.match(/^dnd_ready 0$/m);
  });
});
