import assert from "node:assert/strict";
import { performance, sleep } from "@dnd/async";
import { bucketOf, decode, partitionOf } from "@dnd/protocol";
import { expect } from "chai";
import { fill, StaticCluster, type TestNode } from "../_test_utils.ts";
import type { Peer } from "../peer.ts";
import { ALL_PARTITIONS } from "../placement/partition_set.ts";
import type { PartitionPlan } from "./session.ts";
import { syncWithPeer } from "./sync.ts";

/**
 * Generates keys of one bucket. A CRC is linear, so texts of equal length that collide can replace
 * each other anywhere in a key.
 */
function keysInOneBucket(count: number): string[] {
  const colliding = ["caveats", "nothing"];
  const digitCount = Math.ceil(Math.log2(count));
  return Array.from({ length: count }, (_, index) =>
    index
      .toString(2)
      .padStart(digitCount, "0")
      .replace(/./g, (digit) => colliding[Number(digit)] as string),
  );
}

describe("syncWithPeer", () => {
  let cluster: StaticCluster;
  let local: TestNode;
  let remote: TestNode;

  beforeEach(async () => {
    cluster = await StaticCluster.create(2);
    local = cluster.node(0);
    remote = cluster.node(1);
  });
  afterEach(() => cluster[Symbol.asyncDispose]());

  /** Returns the partitions of each status. */
  async function sync(mode: PartitionPlan["mode"] = "exchange") {
    const { outcomes } = await syncWithPeer(local, local.placement.findPeer(remote.id) as Peer, {
      partitions: new Map(ALL_PARTITIONS.map((number) => [number, { mode, isRepairDue: true }])),
      signal: new AbortController().signal,
    });
    const all = (status: string) =>
      ALL_PARTITIONS.filter((number) => outcomes[number]?.status === status);
    return { skipped: all("skipped"), reconciled: all("reconciled"), deferred: all("deferred") };
  }

  it("transfers newer entries and tombstones in both directions", async () => {
    for (const key of ["pulled", "pushed", "deleted"]) {
      await remote.map.merge([await local.map.set(key, "old")]);
    }
    await remote.map.set("pulled", "new");
    await local.map.set("pushed", "new");
    await remote.map.delete("deleted");

    await sync();
    for (const { map } of [local, remote]) {
      const values = ["pulled", "pushed", "deleted"].map((key) => map.get(key));
      expect(values).to.deep.equal(["new", "new", undefined]);
    }
  });

  it("does not count a partition that the peer releases during the session", async () => {
    const partition = partitionOf("pushed");
    await local.map.set("pushed", "new");
    cluster.network.intercept = ({ name }) => {
      if (name === "Repair") {
        remote.placement.transition("release", [partition]);
      }
    };

    const { reconciled, deferred } = await sync();
    expect(reconciled).to.deep.equal([]);
    expect(deferred).to.deep.equal([partition]);
  });

  const requestedBuckets = () =>
    cluster.network.rpcs
      .filter(({ name }) => name === "ListVersions")
      .flatMap(({ body }) => decode("ListVersionsRequest", body).buckets);

  /** Gives both nodes the same keys. */
  async function fillBoth(count: number): Promise<void> {
    const writes = Array.from({ length: count }, (_, index) =>
      local.map.set(`user/${index}`, index),
    );
    await remote.map.merge(await Promise.all(writes));
  }

  it("compares only the buckets that differ", async () => {
    await fillBoth(5_000);
    const missed = ["user/1", "user/2", "user/3"];
    await Promise.all(missed.map((key) => remote.map.set(key, "new")));

    await sync();
    expect(requestedBuckets()).to.have.members(missed.map((key) => bucketOf(key)));
  });

  it("does not scan a bucket for a write that was only in flight", async () => {
    await fillBoth(5_000);
    const inFlight = await remote.map.set("user/1", "new");
    cluster.network.intercept = async () => {
      const isSecondBucketComparison = cluster.network.rpcs.length === 3;
      if (isSecondBucketComparison) {
        await local.map.merge([inFlight]);
      }
    };

    const { reconciled } = await sync();
    expect(reconciled).to.deep.equal([partitionOf("user/1")]);
    expect(requestedBuckets()).to.deep.equal([]);
  });

  it("gives a write in flight a few milliseconds to arrive", async () => {
    await fillBoth(5_000);
    const inFlight = await remote.map.set("user/1", "new");
    cluster.network.intercept = () => {
      const isFirstBucketComparison = cluster.network.rpcs.length === 2;
      if (isFirstBucketComparison) {
        void sleep(10).then(() => local.map.merge([inFlight]));
      }
    };

    await sync();
    expect(requestedBuckets()).to.deep.equal([]);
  });

  it("shares the scans of a large store with a concurrent session", async () => {
    await fillBoth(5_000);
    const missed = Array.from({ length: 200 }, (_, index) => `user/${index}`);
    await Promise.all(missed.map((key) => remote.map.set(key, "new")));
    Object.defineProperty(remote.map, "recordCount", { value: 10_000_000 });
    cluster.network.intercept = ({ name }) => (name === "ListVersions" ? sleep(5) : undefined);

    await Promise.all([sync(), sync()]);
    expect(missed.filter((key) => local.map.get(key) !== "new")).to.deep.equal([]);
    expect(requestedBuckets().length).to.be.below(1.5 * missed.length);
  });

  describe("with more keys in one bucket than fit into a page", () => {
    const keys = keysInOneBucket(4_500);

    // A third of the keys is newer on each side, and a third exists only locally.
    beforeEach(async () => {
      const entries = await Promise.all(keys.map((key) => local.map.set(key, "old")));
      await remote.map.merge(entries.filter((_, index) => index % 3 !== 0));
      await Promise.all(
        keys.map((key, index) => (index % 3 === 1 ? remote : local).map.set(key, "new")),
      );
    });

    it("converges in bounded pages", async () => {
      await sync();

      expect(requestedBuckets().length).to.be.above(1);
      assert(local.map.digests);
      expect(local.map.digests.partitions).to.deep.equal(remote.map.digests?.partitions);
      expect(keys.filter((key) => local.map.get(key) !== "new")).to.deep.equal([]);
    });

    it("keeps the repairs of earlier pages if a later one fails", async () => {
      cluster.network.intercept = ({ name }) => {
        if (name === "ListVersions" && requestedBuckets().length > 1) {
          throw new Error("Connection reset");
        }
      };

      await assert.rejects(sync(), /Connection reset/);
      expect(keys.filter((key) => local.map.get(key) === "old").length).to.be.below(1_200);
    });
  });

  it("transfers tombstones with the times that decide when they are purged", async () => {
    const { version } = await local.map.set("k", 1);
    const now = Date.now();
    const times = { expiresAt: now - 2, receivedAt: now - 1, shortTombstone: true };
    await local.map.merge([{ key: "pushed", version, ...times }]);
    await remote.map.merge([{ key: "pulled", version, ...times }]);

    await sync();
    expect(await remote.map.reader.read("pushed", "entry")).to.include(times);
    expect(await local.map.reader.read("pulled", "entry")).to.include(times);
    expect(cluster.network.rpcs.map(({ name }) => name)).not.to.include("Read");
  });

  it("needs a single RPC if the replicas are identical", async () => {
    await remote.map.merge([await local.map.set("k", "value")]);
    await sync();
    expect(cluster.network.rpcs.map(({ name }) => name)).to.deep.equal(["GetDigests"]);
  });

  it("only pushes during a handoff", async () => {
    await local.map.set("local", 1);
    await remote.map.set("remote", 1);

    await sync("push");
    expect([remote.map.get("local"), local.map.get("remote")]).to.deep.equal([1, undefined]);
  });

  it("skips partitions that the peer is bootstrapping", async () => {
    await remote.map.set("k", "value");
    await remote.placement.markOutOfSync([partitionOf("k")]);

    const { skipped } = await sync();
    expect(skipped).to.include(partitionOf("k"));
  });

  it("defers the partitions that it cannot fetch within its time budget", async () => {
    await fill(remote.map, 6_000);
    const now = performance.now.bind(performance);
    const fetchCount = () =>
      cluster.network.rpcs.filter(({ name }) => name === "ListVersions").length;
    // Each page appears to take as long as if it were full of large values.
    performance.now = () => now() + 2_000 * fetchCount();

    try {
      const { deferred } = await sync();
      expect(fetchCount()).to.be.at.most(2);
      expect(deferred).not.to.deep.equal([]);
    } finally {
      performance.now = now;
    }

    await sync();
    expect(local.map.size).to.be.above(1_000);
  });
});
