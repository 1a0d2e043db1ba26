import { expect } from "chai";
import {
  put,
  failureOf,
  patiently,
  type RecordedRpc,
  StaticCluster,
  textEntry,
} from "../../_test_utils.ts";
import { list } from "./list.ts";

describe("list", () => {
  const keys = Array.from({ length: 50 }, (_, index) => `user/${index}`).sort();
  const request = { prefix: "", after: "", limit: 100, includeValues: false };
  let cluster: StaticCluster;

  beforeEach(async () => {
    cluster = await StaticCluster.create(5);
    const options = { w: "all", ...patiently() } as const;
    for (const key of keys) {
      await put(cluster.node(0), textEntry(key, "value"), options);
    }
  });
  afterEach(() => cluster[Symbol.asyncDispose]());

  it("returns every key of the cluster once, in order, page by page", async () => {
    // Half of the partitions have no caught-up replica, and need a quorum.
    for (const { placement } of cluster.nodes) {
      placement.transition(
        "markLagging",
        placement.states.inSync.toArray().filter((partition) => partition % 2 === 0),
      );
    }

    const listed: string[] = [];
    let after: string | undefined = "";
    while (after !== undefined && listed.length <= keys.length) {
      const page = await list(cluster.node(0), { ...request, after, limit: 7 }, patiently().signal);
      listed.push(...page.entries.map(({ key }) => key));
      after = page.nextCursor;
    }
    expect(listed).to.deep.equal(keys);
  });

  it("does not query a stalled peer while other peers have the partitions", async () => {
    const stalled = cluster.node(1);
    cluster.network.update(stalled.id, { isStalled: true });
    cluster.network.rpcs.length = 0;

    await list(cluster.node(0), request, patiently().signal);
    expect(cluster.network.rpcs.map(({ to }) => to)).not.to.include(stalled.id);
  });

  it("hedges to another peer before the RPC to an unresponsive one times out", async () => {
    let unanswered: RecordedRpc | undefined;
    let hadTimedOut: boolean | undefined;
    cluster.network.intercept = async (rpc) => {
      if (rpc.name !== "List") {
        return;
      }
      if (unanswered === undefined) {
        unanswered = rpc;
        await new Promise(() => {});
      }
      hadTimedOut ??= unanswered.signal.aborted;
    };

    const { entries } = await list(cluster.node(0), request, patiently().signal);
    expect(entries.map(({ key }) => key)).to.deep.equal(keys);
    expect(hadTimedOut).to.equal(false);
  });

  it("fails rather than omit the keys of unreachable partitions", async () => {
    cluster.stop(cluster.node(1), cluster.node(2), cluster.node(3));
    expect(await failureOf(list(cluster.node(0), request, patiently().signal))).to.include({
      code: "not-ready",
    });
  });
});
