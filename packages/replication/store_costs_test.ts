// In a large store, every row that is not cached takes an iterator. These tests count them.
import { mock } from "node:test";
import { sleep } from "@dnd/async";
import { nextVersion } from "@dnd/store/replica";
import { expect } from "chai";
import { MemoryLevel } from "memory-level";
import {
  applyOperation,
  fill,
  patiently,
  put,
  StaticCluster,
  type TestNode,
  textEntry,
} from "./_test_utils.ts";
import { read } from "./coordinator/read.ts";

const KEY_COUNT = 20;

/** Returns a function that lists the number of rows in each read that requests make from now on. */
function watchTrips(): () => number[] {
  const spy = mock.method(MemoryLevel.prototype, "getMany");
  return () => spy.mock.calls.map((call) => (call.arguments[0] as string[]).length);
}

/** Stores numbers on all nodes. The commits are too large to add their keys to the caches. */
async function createColdKeys(cluster: StaticCluster): Promise<string[]> {
  const keys = Array.from({ length: KEY_COUNT }, (_, index) => `key${index}`);
  const entries = await Promise.all(keys.map((key) => cluster.node(0).map.set(key, 1)));
  await Promise.all(cluster.nodes.map(({ map }) => map.merge(entries)));
  return keys;
}

describe("A quorum request for a key that is not cached", () => {
  afterEach(() => mock.reset());

  const options = () => ({ r: "quorum", w: "quorum", ...patiently() }) as const;
  const increment = (node: TestNode, key: string) =>
    applyOperation(node, { op: "increment", key, by: 1 }, options());

  // A write reads the header of each key that it changes: for an update, also of two registers.
  const cases: [string, number, (node: TestNode, key: string) => Promise<unknown>][] = [
    ["get", 2 * 1, (node, key) => read(node, key, options())],
    ["put", 3 * 1, (node, key) => put(node, textEntry(key, "new"), options())],
    [
      "touch",
      3 * 4,
      (node, key) => applyOperation(node, { op: "touch", key, ttlMs: 60_000 }, options()),
    ],
    ["increment", 3 * 4, increment],
    ["increment of a new key", 3 * 3, (node, key) => increment(node, `new/${key}`)],
  ];

  for (const [name, rowCount, request] of cases) {
    it(`reads ${rowCount} rows on three nodes (${name})`, async () => {
      await using cluster = await StaticCluster.create(3);
      const keys = await createColdKeys(cluster);
      // If an Accept overtook the local Prepare, both would read the same headers.
      cluster.network.intercept = () => sleep(5);
      const trips = watchTrips();

      await Promise.all(keys.map((key) => request(cluster.node(0), key)));
      await sleep(50);

      expect(trips().reduce((a, b) => a + b, 0) / KEY_COUNT).to.equal(rowCount);
    });
  }
});

describe("The local acceptor", () => {
  afterEach(() => mock.reset());

  const prepare = ({ localReplica }: TestNode, key: string) =>
    localReplica.vote({ key, ballot: nextVersion(Date.now()) });

  it("handles concurrent Prepares with one write and three reads", async () => {
    await using cluster = await StaticCluster.create(1);
    const keys = await createColdKeys(cluster);
    const merge = mock.method(cluster.node(0).map, "merge");
    const trips = watchTrips();

    const responses = await Promise.all(keys.map((key) => prepare(cluster.node(0), key)));

    expect(responses.map(({ vote }) => vote.entry?.key)).to.deep.equal(keys);
    expect(merge.mock.callCount()).to.equal(1);
    expect(trips()).to.have.length(3);
  });

  it("answers the Prepares whose values do not fit into one response", async () => {
    await using cluster = await StaticCluster.create(1);
    const node = cluster.node(0);
    const keys = ["a", "b", "c", "d"];
    await Promise.all(keys.map((key) => node.map.set(key, new Uint8Array(3_000_000))));

    const responses = await Promise.all(keys.map((key) => prepare(node, key)));

    expect(responses.map(({ vote }) => vote.entry?.key)).to.deep.equal(keys);
  });

  it("fails only the message that is at fault", async () => {
    await using cluster = await StaticCluster.create(1);
    const keys = ["", ...(await fill(cluster.node(0).map, 1))];

    const results = await Promise.allSettled(keys.map((key) => prepare(cluster.node(0), key)));

    expect(results.map(({ status }) => status)).to.deep.equal(["rejected", "fulfilled"]);
  });
});
