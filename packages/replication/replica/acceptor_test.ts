import { mock } from "node:test";
import { ask } from "@dnd/async";
import { nextVersion } from "@dnd/store/replica";
import { expect } from "chai";
import { MemoryLevel } from "memory-level";
import { fill, StaticCluster, type TestNode, WITHOUT_CACHE } from "../_test_utils.ts";
import type { VoteResponse } from "./replica.ts";

const KEY_COUNT = 20;

/** Returns a function that lists the number of rows in each read that requests make from now on. */
function watchTrips(): () => number[] {
  const spy = mock.method(MemoryLevel.prototype, "getMany");
  return () => spy.mock.calls.map((call) => (call.arguments[0] as string[]).length);
}

describe("The local acceptor", () => {
  afterEach(() => mock.reset());

  const prepare = ({ localReplica }: TestNode, key: string, time = Date.now()) =>
    ask<VoteResponse>((to) => localReplica.vote({ key, ballot: nextVersion(time) }, to));

  it("handles concurrent Prepares with one write and shared reads", async () => {
    await using cluster = await StaticCluster.create(1, 3, WITHOUT_CACHE);
    const keys = await fill(cluster.node(0).map, KEY_COUNT);
    const merge = mock.method(cluster.node(0).map, "merge");
    const trips = watchTrips();

    const responses = await Promise.all(keys.map((key) => prepare(cluster.node(0), key)));

    expect(responses.map(({ vote }) => vote.entry?.key)).to.deep.equal(keys);
    expect(merge.mock.callCount()).to.equal(1);
    expect(Math.min(...trips())).to.equal(KEY_COUNT);
  });

  it("answers the Prepares whose values do not fit into one response", async () => {
    await using cluster = await StaticCluster.create(1);
    const node = cluster.node(0);
    const keys = ["a", "b", "c", "d"];
    await Promise.all(keys.map((key) => node.map.set(key, new Uint8Array(3_000_000))));

    const responses = await Promise.all(keys.map((key) => prepare(node, key)));

    expect(responses.map(({ vote }) => vote.entry?.key)).to.deep.equal(keys);
  });

  it("leaves no register for a message that arrives after its ballot has expired", async () => {
    await using cluster = await StaticCluster.create(1);
    const { map } = cluster.node(0);

    const { vote } = await prepare(cluster.node(0), "a", Date.now() - 3_600_000);

    expect(vote.abstention).to.be.a("string");
    expect(map.recordCount).to.equal(0);
  });

  it("fails only the message that is at fault", async () => {
    await using cluster = await StaticCluster.create(1);
    const keys = ["", ...(await fill(cluster.node(0).map, 1))];

    const results = await Promise.allSettled(keys.map((key) => prepare(cluster.node(0), key)));

    expect(results.map(({ status }) => status)).to.deep.equal(["rejected", "fulfilled"]);
  });
});
