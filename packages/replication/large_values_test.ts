import { mock } from "node:test";
import { sleep } from "@dnd/async";
import { expect } from "chai";
import { MemoryLevel } from "memory-level";
import {
  applyOperation,
  at,
  fill,
  patiently,
  permitFor,
  put,
  StaticCluster,
  WITHOUT_CACHE,
  read,
} from "./_test_utils.ts";
import { transact } from "./atomic/transaction/transact.ts";
import { list } from "./coordinator/ranges/list.ts";
import { ClientRequest } from "./gate/client_request.ts";
import { RemoteReplica } from "./peers/remote_replica.ts";
import { readBatch } from "./replica/read.ts";

const value = new Uint8Array(1_000_000);

function largeKeys(count: number): string[] {
  return Array.from({ length: count }, (_, index) => `large/${index}`);
}

/** Returns a function that counts the large rows in each trip to any store from now on. */
function watchTrips(): () => Promise<number[]> {
  const spy = mock.method(MemoryLevel.prototype, "getMany");
  // The scrubber reads in the background, and bypasses the cache.
  const isForRequest = (call: { arguments: unknown[] }) =>
    (call.arguments[1] as { fillCache?: boolean }).fillCache !== false;
  return () =>
    Promise.all(
      spy.mock.calls.filter(isForRequest).map(async ({ result }) => {
        const rows = (await result) as (Uint8Array | undefined)[];
        return rows.filter((row) => (row?.length ?? 0) >= value.length).length;
      }),
    );
}

function sum(counts: number[]): number {
  return counts.reduce((a, b) => a + b, 0);
}

describe("Reads of large values", () => {
  afterEach(() => mock.reset());

  it("take few rows per trip, even after many small ones", async () => {
    await using cluster = await StaticCluster.create(1, 3, WITHOUT_CACHE);
    const node = cluster.node(0);
    const small = await fill(node.map, 448);
    await put(node, { key: "large", value }, patiently());
    const trips = watchTrips();

    await node.map.reader.readAll([...small, ...Array<string>(100).fill("large")], "entry");

    const [first, ...later] = (await trips()).filter((count) => count > 0);
    expect(first).to.be.at.most(32);
    expect(Math.max(...later)).to.be.at.most(5);
  });

  it("let a later read from the same disk pass", async () => {
    await using cluster = await StaticCluster.create(1);
    const node = cluster.node(0);
    await put(node, { key: "large", value }, patiently());
    let finishedCount = 0;
    const reads = Array.from({ length: 100 }, () =>
      node.map.reader.read("large", "entry").then(() => finishedCount++),
    );

    await reads[0];
    await node.map.reader.read("other", "header");

    expect(finishedCount).to.be.below(50);
    await Promise.all(reads);
  });

  it("wait for a busy local disk rather than fetch another copy", async () => {
    await using cluster = await StaticCluster.create(3);
    const node = cluster.node(0);
    await put(node, { key: "large", value }, { w: "all", ...patiently() });
    const readLocal = node.localReplica.read.bind(node.localReplica);
    node.localReplica.read = (...args) => sleep(300).then(() => readLocal(...args));
    const fetch = mock.method(RemoteReplica.prototype, "fetch").mock;

    for (const r of ["one", "quorum"] as const) {
      expect((await read(node, "large", at(r)))?.value).to.have.length(value.length);
    }
    expect(fetch.callCount()).to.equal(0);
  });

  it("stop at the last value that fits into a message", async () => {
    await using cluster = await StaticCluster.create(1);
    const node = cluster.node(0);
    await put(node, { key: "large", value }, patiently());
    const trips = watchTrips();

    const { entries } = await readBatch(node, Array<string>(100).fill("large"));

    expect(sum(await trips())).to.equal(entries.length);
  });

  it("are few for a quorum list of keys on which the replicas disagree", async () => {
    await using cluster = await StaticCluster.create(2);
    const node = cluster.node(0);
    await Promise.all(largeKeys(12).map((key) => node.map.set(key, "x".repeat(value.length))));
    const trips = watchTrips();

    const request = { prefix: "", after: "", limit: 100, includeValues: false };
    await list(node, request, at("quorum"));

    expect(sum(await trips())).to.be.within(1, 5);
  });

  it("wait for earlier updates, whether or not the coordinator is a replica", async () => {
    await using cluster = await StaticCluster.create(2, 1);
    const node = cluster.node(0);
    const keys = largeKeys(30);
    for (const key of keys) {
      await put(node, { key, value }, { w: "all", ...patiently() });
    }
    // Large writes stall, so each round that has loaded its value stays in progress.
    const stall = sleep(2_000);
    for (const { map } of cluster.nodes) {
      const merge = map.merge.bind(map);
      map.merge = async (entries, ...rest) => {
        if ([...entries].some((entry) => (entry.value?.length ?? 0) >= value.length)) {
          await stall;
        }
        return merge(entries, ...rest);
      };
    }
    const trips = watchTrips();

    const touches = keys.map((key) => applyOperation(node, { op: "touch", key }, patiently()));
    await sleep(1_000);

    // Eight rounds fit. Each reads its value to predict the result, and again for its vote.
    expect(sum(await trips())).to.be.within(1, 16);
    await Promise.all(touches);
  });

  it("wait for earlier transactions that only read, unless theirs are small", async () => {
    await using cluster = await StaticCluster.create(1, 1, WITHOUT_CACHE);
    const node = cluster.node(0);
    const keys = largeKeys(5);
    for (const key of keys) {
      await put(node, { key, value }, patiently());
    }
    const readTogether = (some: string[]) => {
      const access = { kind: "read", level: "quorum", bytes: 0, keys: some } as const;
      const permit = permitFor(node, new ClientRequest(), access, patiently().signal);
      const gets = some.map((key) => ({ op: "get", key }) as const);
      return transact(node, gets, permit, {});
    };
    const stall = Promise.withResolvers<void>();
    const readLocally = node.localReplica.read.bind(node.localReplica);
    let loadCount = 0;
    node.localReplica.read = async (key, detail, ...rest) => {
      if (detail === "value" && keys.includes(key)) {
        loadCount++;
        await stall.promise;
      }
      return readLocally(key, detail, ...rest);
    };

    const transactions = Array.from({ length: 6 }, () => readTogether(keys));
    await sleep(50);
    await readTogether(["a", "b"]);

    expect(loadCount).to.equal(keys.length);
    stall.resolve();
    await Promise.all(transactions);
  });
});
