import { sleep } from "@dnd/async";
import { decode } from "@dnd/protocol";
import { expect } from "chai";
import {
  at,
  applyOperation,
  blackhole,
  failureOf,
  fill,
  patiently,
  put,
  StaticCluster,
  textEntry,
} from "../../_test_utils.ts";
import { ALL_PARTITIONS } from "../../placement/partition_set.ts";
import { count, type CountRequest } from "./count.ts";

const KEYS = Array.from({ length: 90 }, (_, index) => `a/${index}`);
const EXPECTED = { keyCount: 90, expiringCount: 30 };

describe("count", () => {
  let cluster: StaticCluster;
  afterEach(() => cluster[Symbol.asyncDispose]());

  const countKeys = (request?: Partial<CountRequest>) =>
    count(cluster.node(0), { prefix: "a/", r: "quorum", ...request }, (survey) =>
      survey(at(request?.r ?? "quorum")),
    );

  it("continues over many pages, also between buckets that are listed", async () => {
    cluster = await StaticCluster.create(1);
    const { map } = cluster.node(0);
    const keys = await fill(map, 1_000);
    // With this size, each bucket takes a scan of its own, so a page has few of them.
    Object.defineProperty(map, "recordCount", { value: 10_000_000 });

    const except = new Set(keys.slice(0, 100));
    expect(await countKeys({ prefix: "", except })).to.include({ keyCount: 900 });
  });

  it("reads no further chunks once its signal has aborted", async () => {
    cluster = await StaticCluster.create(1);
    const { map } = cluster.node(0);
    await fill(map, 10);
    const controller = new AbortController();
    const reason = new Error("The client has gone");

    const counting = countKeys({ prefix: "", signal: controller.signal });
    controller.abort(reason);

    expect(await counting.catch((error: unknown) => error)).to.equal(reason);
  });

  it("retries after an attempt that has outlasted the limit for a stall", async () => {
    cluster = await StaticCluster.create(1);
    const { map } = cluster.node(0);
    await fill(map, 10);
    let hasFailed = false;
    cluster.node(0).pacer.run = async (slice) => {
      if (hasFailed) {
        return slice();
      }
      await sleep(11_000);
      hasFailed = true;
      throw new Error("The read has failed");
    };

    expect(await countKeys({ prefix: "" })).to.include({ keyCount: 10 });
    expect(hasFailed).to.equal(true);
  });

  describe("with more nodes than replicas", () => {
    beforeEach(async () => {
      cluster = await StaticCluster.create(5);
      const writes = [...KEYS, "b"].map((key, index) => {
        const ttlMs = index < 30 ? 3_600_000 : undefined;
        return put(cluster.node(0), textEntry(key, "1"), { w: "all", ttlMs, ...patiently() });
      });
      await Promise.all(writes);
    });

    it("counts each bucket on one replica", async () => {
      expect(await countKeys()).to.deep.equal(EXPECTED);

      const requests = cluster.network.rpcs
        .filter(({ name }) => name === "Count")
        .map(({ body }) => decode("CountRequest", body));
      const buckets = requests.flatMap((request) => request.buckets);
      expect(new Set(buckets).size).to.equal(buckets.length);
    });

    it("does not count registers", async () => {
      await applyOperation(cluster.node(0), { op: "increment", key: "c", by: 1 }, patiently());
      expect(await countKeys({ prefix: "" })).to.include({ keyCount: 92 });
    });

    for (const r of ["one", "quorum"] as const) {
      it(`replaces a replica that hangs midway, at ${r}`, async () => {
        cluster.network.intercept = ({ name, to }) =>
          name === "Count" && to === "node1" ? blackhole() : undefined;
        expect(await countKeys({ r })).to.deep.equal(EXPECTED);
      });

      it(`replaces a replica that loses its keys midway, at ${r}`, async () => {
        const { id, map, placement } = cluster.node(1);
        cluster.network.intercept = async ({ name, to }) => {
          if (name === "Count" && to === id) {
            await placement.markOutOfSync(ALL_PARTITIONS);
            await map.purge(await Promise.all(KEYS.map((key) => map.delete(key))));
          }
        };
        expect(await countKeys({ r })).to.deep.equal(EXPECTED);
      });

      it(`counts while all replicas are lagging, at ${r}`, async () => {
        cluster.nodes.forEach(({ placement }) =>
          placement.transition("markLagging", placement.states.inSync.toArray()),
        );
        expect(await countKeys({ r })).to.deep.equal(EXPECTED);
      });

      it(`fails rather than omit unreachable partitions, at ${r}`, async () => {
        cluster.stop(...cluster.nodes.slice(r === "one" ? 2 : 3));
        const { code } = await failureOf(countKeys({ r }));
        expect(code).to.equal(r === "one" ? "not-ready" : "quorum-unavailable");
        expect(cluster.node(0).tasks.running).to.deep.equal([]);
      });
    }
  });
});
