import { once } from "node:events";
import { mock } from "node:test";
import { performance, sleep } from "@dnd/async";
import { ChangeType, type Entry } from "@dnd/protocol";
import { createEntry } from "@dnd/store/replica";
import { expect } from "chai";
import { StaticCluster, type TestNode, textEntry, textOf, until } from "../_test_utils.ts";
import { promiseKey } from "../paxos/registers.ts";
import { ALL_PARTITIONS } from "../placement/partition_set.ts";

describe("ChangeFeed", () => {
  let cluster: StaticCluster;
  let watcher: TestNode;
  let peer: TestNode;
  let changedKeys: string[];
  let gapCount: number;

  beforeEach(async () => {
    cluster = await StaticCluster.create(2);
    watcher = cluster.node(0);
    peer = cluster.node(1);
    changedKeys = [];
    gapCount = 0;
    watcher.changeFeed.on("change", (changes) =>
      changedKeys.push(...changes.map(({ key }) => key)),
    );
    watcher.changeFeed.on("gap", () => gapCount++);
  });
  afterEach(() => cluster[Symbol.asyncDispose]());

  const store = async ({ map, changeFeed }: TestNode, entry: Entry) =>
    changeFeed.publish(await map.merge([entry]), "write");
  const put = (node: TestNode, key: string) =>
    store(node, createEntry(textEntry(key, "value"), node.map.clock.now()));
  const untilEmitted = (key: string) => until(`${key} is emitted`, () => changedKeys.includes(key));

  it("emits a peer's changes from the subscription onwards", async () => {
    await put(peer, "before");
    await watcher.changeFeed.subscribe();
    await put(peer, "after");

    await untilEmitted("after");
    expect(changedKeys).to.deep.equal(["after"]);
  });

  it("emits a write once, however many replicas store it", async () => {
    await watcher.changeFeed.subscribe();
    const entry = createEntry(textEntry("k", "value"), peer.map.clock.now());
    await Promise.all([store(watcher, entry), store(peer, entry)]);
    await put(peer, "last");

    await untilEmitted("last");
    expect(changedKeys).to.deep.equal(["k", "last"]);
  });

  it("emits all changes of a member that started after the subscription", async () => {
    await watcher.changeFeed.subscribe();
    await sleep(10);
    await put(await cluster.add(), "first");
    watcher.changeFeed.membersChanged();

    await untilEmitted("first");
  });

  it("resumes where it stopped when a peer is reachable again", async () => {
    await watcher.changeFeed.subscribe();
    cluster.stop(peer);
    await put(peer, "first");
    await put(peer, "second");
    cluster.network.update(peer.id, { isAlive: true });

    await untilEmitted("second");
    expect(changedKeys).to.deep.equal(["first", "second"]);
    expect(gapCount).to.equal(0);
  });

  describe("on a node that no peer has polled lately", () => {
    const poll = (cursor = { epoch: "", afterSequence: 0 }) =>
      peer.changeFeed.handlePoll({ ...cursor, subscribedMs: Number.MAX_SAFE_INTEGER });
    let now: number;
    const skip = (delayMs: number) => (now += delayMs);
    beforeEach(() => {
      now = performance.now();
      mock.method(performance, "now", () => now);
    });
    afterEach(() => mock.reset());

    it("reports a gap instead of the changes that it has not kept", async () => {
      skip(11_000);
      await put(peer, "unwatched");

      expect(await poll()).to.deep.include({ changes: [], hasGap: true });
    });

    it("keeps its changes for some minutes after a poll", async () => {
      skip(11_000);
      await put(peer, "unwatched");
      const { epoch, sequence } = await poll();
      skip(5 * 60_000);
      await put(peer, "watched");

      const { changes, hasGap } = await poll({ epoch, afterSequence: sequence });
      expect(changes.map(({ key }) => key)).to.deep.equal(["watched"]);
      expect(hasGap).to.equal(false);
    });
  });

  it("reports a gap after the subscription has lapsed", async () => {
    await watcher.changeFeed.subscribe();
    await sleep(61_000);
    await watcher.changeFeed.subscribe();

    expect(gapCount).to.equal(1);
  });

  it("reports a gap if a store is damaged", async () => {
    await watcher.changeFeed.subscribe();
    peer.map.emit("corruption", 0);

    await until("a gap is reported", () => gapCount === 1);
  });

  it("emits no internal key", async () => {
    await watcher.changeFeed.subscribe();
    const register = { ...createEntry(textEntry("k", ""), Date.now()), key: promiseKey("k") };
    watcher.changeFeed.publish([register], "repair");
    await put(watcher, "last");

    expect(changedKeys).to.deep.equal(["last"]);
  });

  it("counts a delete as settled once its tombstones may have been purged", async () => {
    await watcher.changeFeed.subscribe();
    const deleteOnPeer = (key: string, ageMs: number) =>
      peer.changeFeed.publish([createEntry({ key }, peer.map.clock.now() - ageMs)], "write");
    deleteOnPeer("purged", 2 * 3_600_000);
    deleteOnPeer("recent", 0);
    await untilEmitted("recent");

    const unsettled = await watcher.changeFeed.findUnsettled("", "quorum");
    expect(unsettled.map(({ key }) => key)).to.deep.equal(["recent"]);
  });

  it("emits expirations, except those from before its start", async () => {
    await watcher.changeFeed.subscribe();
    const { version } = createEntry({ key: "old" }, watcher.map.clock.now());
    await watcher.map.merge([{ key: "old", version, expiresAt: Date.now() - 60_000 }]);
    const change = once(watcher.changeFeed, "change");
    await watcher.map.set("short", 1, { ttlMs: 1 });

    expect(await change).to.have.nested.property("[0][0].type", ChangeType.expire);
    expect(changedKeys).to.deep.equal(["short"]);
  });

  it("reports only the recent expirations of a replica that is not in sync", async () => {
    await watcher.changeFeed.subscribe();
    await sleep(30_000);
    await peer.placement.markOutOfSync(ALL_PARTITIONS);
    const now = peer.map.clock.now();
    const { version } = createEntry({ key: "old" }, now - 25_000);
    await peer.map.merge([
      { key: "old", version, expiresAt: now - 20_000 },
      { key: "recent", version, expiresAt: now - 1_000 },
    ]);

    const request = { epoch: "", afterSequence: 0, subscribedMs: Number.MAX_SAFE_INTEGER };
    const { changes } = await peer.changeFeed.handlePoll(request);
    expect(changes.map(({ key }) => key)).to.deep.equal(["recent"]);
  });

  it("fetches a changed entry from a peer if the local replica lacks it", async () => {
    const entry = await peer.map.set("k", "value");
    expect(
      textOf(await watcher.changeFeed.fetchEntry({ key: "k", storedVersion: entry.version })),
    ).to.equal("value");
  });
});
