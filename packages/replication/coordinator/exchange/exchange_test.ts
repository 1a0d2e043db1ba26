import type { ConsistencyLevel } from "@dnd/api";
import { deliver } from "@dnd/async";
import { partitionOf } from "@dnd/protocol";
import { expect } from "chai";
import { blackhole, briefly, patiently, StaticCluster, type TestNode } from "../../_test_utils.ts";
import { requiredResponses } from "./levels.ts";
import { exchange } from "./exchange.ts";

const partition = partitionOf("k");

interface Options {
  kind?: "query" | "write";
  isHedged?: boolean;
  signal?: AbortSignal;
}

/** Waits for a strict quorum of two. */
function quorumOf<T extends { isInSync: boolean }>(
  node: TestNode,
  respond: (memberId: string) => Promise<T>,
  { kind = "query", isHedged = false, signal = patiently().signal }: Options = {},
) {
  return exchange<T>(
    node,
    { level: "quorum", signal },
    {
      kind,
      partition,
      required: 2,
      send: (_replica, to, id) => deliver(respond(id), to),
      isHedged,
      alsoAwaits: undefined,
      awaitsIntentOn: undefined,
    },
  );
}

describe("Quorums", () => {
  let cluster: StaticCluster;
  beforeEach(async () => {
    cluster = await StaticCluster.create(5);
  });
  afterEach(() => cluster[Symbol.asyncDispose]());

  describe("requiredResponses", () => {
    const requiredFor = (level: ConsistencyLevel) =>
      requiredResponses(cluster.node(0).placement, level, partition);

    it("counts the replicas of the partition, not the members of the cluster", () => {
      const levels: ConsistencyLevel[] = ["one", 2, "quorum", "all"];
      expect(levels.map(requiredFor)).to.deep.equal([1, 2, 2, 3]);
    });

    it("rejects more replicas than the key has", () => {
      expect(() => requiredFor(4)).to.throw("has only 3");
    });
  });

  describe("a hedged quorum", () => {
    /** Returns the peers that were contacted, where `respond` receives their position. */
    async function contactedPeers(respond: (position: number) => Promise<boolean>) {
      const { outsider } = cluster.rolesFor("k");
      const contacted: string[] = [];
      const answer = async (id: string) => ({ isInSync: await respond(contacted.push(id)) });
      const { reachedQuorum } = await quorumOf(outsider, answer, { isHedged: true });
      expect(reachedQuorum).to.equal(true);
      return contacted;
    }

    it("contacts only as many replicas as it needs", async () => {
      expect(await contactedPeers(() => Promise.resolve(true))).to.have.length(2);
    });

    it("contacts the others at once if one is not in sync", async () => {
      const respond = (position: number) => Promise.resolve(position > 1);
      const startedAt = performance.now();
      expect(await contactedPeers(respond)).to.have.length(3);
      expect(performance.now()).to.equal(startedAt);
    });

    it("contacts the others after the delay if one is silent", async () => {
      const respond = (position: number) => (position > 1 ? Promise.resolve(true) : blackhole());
      expect(await contactedPeers(respond)).to.have.length(3);
    });
  });

  describe("a quorum across a release", () => {
    /** Returns whether each response was requested `before` or `after` a release. */
    async function responsesOf(kind: "query" | "write"): Promise<string[]> {
      const { first, third } = cluster.rolesFor("k");
      let asked = "before";
      const answer = (id: string) =>
        id === third.id ? blackhole() : Promise.resolve({ asked, isInSync: id === first.id });
      const result = quorumOf(third, answer, { kind });
      third.placement.transition("release", [partition]);
      asked = "after";
      return (await result).responses.map((response) => response.asked);
    }

    it("discards the answers to a query, even those that were on their way", async () => {
      expect(await responsesOf("query")).to.deep.equal(["after", "after"]);
    });

    it("keeps the acknowledgements of a write", async () => {
      expect(await responsesOf("write")).to.deep.equal(["before", "before"]);
    });
  });

  describe("an exchange", () => {
    /** Runs a quorum of two from a node that is not a replica. */
    async function reachesQuorum(
      respond: (peerId: string) => boolean,
      { signal }: { signal: AbortSignal },
    ): Promise<boolean> {
      const answer = async (id: string) => ({ isInSync: respond(id) });
      return (await quorumOf(cluster.rolesFor("k").outsider, answer, { signal })).reachedQuorum;
    }

    const onlyFrom = (nodes: TestNode[]) => (peerId: string) => {
      if (!nodes.some(({ id }) => id === peerId)) {
        throw new Error("No response");
      }
      return true;
    };

    it("succeeds with a majority of the replicas", async () => {
      const { first, third } = cluster.rolesFor("k");
      expect(await reachesQuorum(onlyFrom([first, third]), patiently())).to.equal(true);
    });

    it("counts replicas that are not in sync only if all replicas respond", async () => {
      const { first, second } = cluster.rolesFor("k");
      const isInSync = (id: string) => id === first.id;
      const withoutThird = (id: string) => onlyFrom([first, second])(id) && isInSync(id);

      expect(await reachesQuorum(isInSync, patiently())).to.equal(true);
      expect(await reachesQuorum(withoutThird, briefly())).to.equal(false);
    });

    it("retries a replica until it is in sync", async () => {
      const contacted = new Set<string>();
      const fromSecondAttempt = (id: string) => {
        const isRetry = contacted.has(id);
        contacted.add(id);
        return isRetry;
      };
      expect(await reachesQuorum(fromSecondAttempt, patiently())).to.equal(true);
    });

    it("needs a majority of old and new replicas together during a transfer", async () => {
      const { first, second } = cluster.rolesFor("k");
      const newcomer = await cluster.add();
      newcomer.placement.transition("startBootstrap", [partition]);
      await cluster.syncRoutingTables();

      expect(await reachesQuorum(onlyFrom([first, second]), briefly())).to.equal(false);
    });
  });
});
