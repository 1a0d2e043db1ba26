import type { ConsistencyLevel } from "@dnd/api";
import { partitionOf } from "@dnd/protocol";
import { createEntry } from "@dnd/store/replica";
import { expect } from "chai";
import {
  at,
  blackhole,
  failureOf,
  fill,
  type RecordedRpc,
  StaticCluster,
  textEntry,
} from "../../_test_utils.ts";
import { ALL_PARTITIONS } from "../../placement/partition_set.ts";
import type { ListRequest } from "../../replica/list_page.ts";
import { list } from "./list.ts";

const KEYS = Array.from({ length: 50 }, (_, index) => `user/${index}`).sort();
const FIRST_PAGE = { prefix: "", after: "", limit: 100, includeValues: false };

describe("list", () => {
  let cluster: StaticCluster;
  afterEach(() => cluster[Symbol.asyncDispose]());

  /** Stores a value, or a tombstone, on all replicas of a key but the first `missedCount`. */
  async function store(key: string, text: string | undefined, missedCount = 0): Promise<void> {
    const content = text === undefined ? { key } : textEntry(key, text);
    const entry = createEntry(content, Date.now() + (text === undefined ? 1_000 : 0));
    const replicaIds = cluster.node(0).placement.routingTable.replicasOf(partitionOf(key));
    const holders = cluster.nodes.filter(({ id }) => replicaIds.includes(id)).slice(missedCount);
    await Promise.all(holders.map(({ map }) => map.merge([entry])));
  }

  async function listAll(level: ConsistencyLevel, options: Partial<ListRequest> = {}) {
    const consistency = at(level);
    let isDegraded = false;
    const keys: string[] = [];
    for (let after: string | undefined = ""; after !== undefined;) {
      const page = await list(cluster.node(0), { ...FIRST_PAGE, ...options, after }, consistency);
      isDegraded ||= page.isDegraded;
      keys.push(...page.entries.map(({ key }) => key));
      after = page.nextCursor;
    }
    return { keys, isDegraded };
  }

  async function start(size: number): Promise<void> {
    cluster = await StaticCluster.create(size);
    await Promise.all(KEYS.map((key) => store(key, "value")));
    cluster.network.rpcs.length = 0;
  }

  for (const level of ["one", "prefer-quorum", "quorum"] as const) {
    describe(`at ${level}, with more nodes than replicas`, () => {
      beforeEach(() => start(5));

      it("returns every key once and in either order, also from lagging replicas", async () => {
        cluster.nodes.forEach(({ placement }) =>
          placement.transition("markLagging", ALL_PARTITIONS),
        );

        expect(await listAll(level, { limit: 7 })).to.deep.equal({ keys: KEYS, isDegraded: false });
        const { keys } = await listAll(level, { limit: 7, reverse: true, includeValues: true });
        expect(keys).to.deep.equal(KEYS.toReversed());
      });

      it("does not query a stalled peer while other peers have the partitions", async () => {
        const stalled = cluster.node(1);
        cluster.network.update(stalled.id, { isStalled: true });

        await listAll(level);
        expect(cluster.network.rpcs.map(({ to }) => to)).not.to.include(stalled.id);
      });

      it("hedges to another peer before the RPC to an unresponsive one times out", async () => {
        let unanswered: RecordedRpc | undefined;
        cluster.network.intercept = (rpc) => {
          unanswered ??= rpc;
          return rpc.to === unanswered.to ? blackhole() : undefined;
        };

        expect(await listAll(level)).to.deep.equal({ keys: KEYS, isDegraded: false });
        expect(unanswered?.signal.aborted).to.equal(false);
      });

      it("fails rather than omit the keys of unreachable partitions", async () => {
        cluster.stop(cluster.node(1), cluster.node(2), cluster.node(3));
        const code = level === "quorum" ? "quorum-unavailable" : "not-ready";
        expect(await failureOf(listAll(level))).to.include({ code });
      });
    });
  }

  it("asks no peer at one, and one peer at quorum, if every node is a replica", async () => {
    await start(3);

    await listAll("one", { includeValues: true });
    expect(cluster.network.rpcs).to.have.length(0);
    await listAll("prefer-quorum", { includeValues: true });
    expect(cluster.network.rpcs).to.have.length(1);
  });

  it("degrades only once a majority is down", async () => {
    await start(3);

    cluster.stop(cluster.node(1));
    expect(await listAll("prefer-quorum")).to.deep.equal({ keys: KEYS, isDegraded: false });
    cluster.stop(cluster.node(2));
    expect(await listAll("prefer-quorum")).to.deep.equal({ keys: KEYS, isDegraded: true });
  });

  it("lists from the only replica that is in sync, and asks the others only twice", async () => {
    await start(3);
    await cluster.node(0).placement.markOutOfSync(ALL_PARTITIONS);
    await cluster.node(1).placement.markOutOfSync(ALL_PARTITIONS);

    expect(await listAll("prefer-quorum")).to.deep.equal({ keys: KEYS, isDegraded: true });
    expect(cluster.network.rpcs.filter(({ name }) => name === "List")).to.have.length.below(5);
  });

  it("finds a common prefix whose first keys one replica has not seen deleted", async () => {
    await start(5);
    await Promise.all(["a/1", "a/2", "a/3", "b/1"].map((key) => store(key, "value")));
    await Promise.all(["a/1", "a/2", "b/1"].map((key) => store(key, undefined, 1)));

    const { keys } = await listAll("all", { delimiter: "/" });
    expect(keys).to.deep.equal(["a/3", "user/0"]);
  });

  it("does not end the list if this node gets in sync while it waits for the pacer", async () => {
    cluster = await StaticCluster.create(1);
    const node = cluster.node(0);
    const { map, pacer, placement } = node;
    await fill(map, 30);
    await placement.markOutOfSync(ALL_PARTITIONS);
    const run = pacer.run.bind(pacer);
    pacer.run = (slice, options) => {
      placement.transition("finishBootstrap", ALL_PARTITIONS);
      return run(slice, options);
    };

    const page = await list({ ...node, priority: "paced" }, FIRST_PAGE, at("quorum"));

    expect(page.entries[0]?.key).to.equal("user/0");
    expect(page.nextCursor).to.equal(page.entries.at(-1)?.key);
  });
});
