import { DndError } from "@dnd/api";
import { partitionOf } from "@dnd/protocol";
import { createEntry } from "@dnd/store/replica";
import { expect } from "chai";
import {
  at,
  put,
  blackhole,
  briefly,
  failureOf,
  patiently,
  StaticCluster,
  textEntry,
  textOf,
  until,
  read,
} from "../_test_utils.ts";

const HOUR_MS = 3_600_000;

describe("write", () => {
  const entry = textEntry("k", "value");
  let cluster: StaticCluster;
  let roles: ReturnType<StaticCluster["rolesFor"]>;
  beforeEach(async () => {
    cluster = await StaticCluster.create(5);
    roles = cluster.rolesFor("k");
  });
  afterEach(() => cluster[Symbol.asyncDispose]());

  const nodesWithKey = () => cluster.nodes.filter(({ map }) => map.get("k") === "value");

  describe("at the consistency level one", () => {
    it("reaches every replica and no other peer", async () => {
      const { first, second, third, outsider } = roles;
      await put(outsider, entry, patiently());

      // If the replicas are slow, the coordinator also stores the entry itself, as a fallback.
      const peersWithKey = () => nodesWithKey().filter((node) => node !== outsider);
      await until("three peers have the key", () => peersWithKey().length >= 3);
      expect(peersWithKey()).to.have.members([first, second, third]);
    });

    it("goes to a fallback node if all replicas are down, and can be read back", async () => {
      const { first, second, third, outsider } = roles;
      cluster.stop(first, second, third);
      await put(outsider, entry, patiently());

      expect(nodesWithKey()).not.to.have.length(0);
      expect(textOf(await read(outsider, "k", at("one")))).to.equal("value");
    });

    it("is stored locally, before any RPC has timed out, if all peers are silent", async () => {
      const { outsider } = roles;
      let failedRpcs = 0;
      outsider.events.on("rpc", () => failedRpcs++);
      cluster.network.intercept = blackhole;

      await put(outsider, entry, patiently());
      expect(nodesWithKey()).to.deep.equal([outsider]);
      expect(failedRpcs).to.equal(0);
    });

    it("goes to the other replicas if one is silent", async () => {
      const { first, second, third, outsider } = roles;
      cluster.network.intercept = ({ to }) => (to === first.id ? blackhole() : undefined);
      await put(outsider, entry, patiently());

      await until("both have the key", () =>
        [second, third].every((node) => nodesWithKey().includes(node)),
      );
    });

    it("is acknowledged by another replica if the coordinator's disk fails", async () => {
      const { first } = roles;
      first.map.merge = () => Promise.reject(new DndError("storage-failed", "I/O error"));

      await put(first, entry, patiently());

      expect(nodesWithKey()).not.to.have.length(0);
      expect(first.placement.states.stateOf(partitionOf("k"))).to.equal("lagging");
    });

    it("fails with an unknown outcome if no node accepts it", async () => {
      const { outsider } = roles;
      for (const { placement } of cluster.nodes) {
        placement.states.startDraining([partitionOf("k")]);
      }

      const error = await failureOf(put(outsider, entry, patiently()));
      expect(error).to.include({ code: "not-ready", outcome: "unknown" });
    });
  });

  describe("with a quorum", () => {
    it("is on a majority of the replicas when it is acknowledged", async () => {
      const { first, second, third, outsider } = roles;
      cluster.stop(first);
      const result = await put(outsider, entry, { w: "quorum", ...patiently() });

      expect(result).to.include({ acked: 2, required: 2, replicas: 3, existed: false });
      expect(nodesWithKey()).to.have.members([second, third]);
    });

    it("sends nothing to a replica that is down", async () => {
      const { first, outsider } = roles;
      cluster.stop(first);
      await put(outsider, entry, { w: "quorum", ...patiently() });

      expect(cluster.network.rpcs.map(({ to }) => to)).not.to.include(first.id);
    });

    it("supersedes a version from a clock that is ahead", async () => {
      const { first, second, outsider } = roles;
      const requestedAt = Date.now() + HOUR_MS;
      const future = createEntry(textEntry("k", "future"), requestedAt);
      await Promise.all([first.map.merge([future]), second.map.merge([future])]);

      await put(outsider, entry, { w: "all", ...patiently() });
      expect(nodesWithKey()).to.have.length(3);
    });

    it("stores nothing if only a minority of the replicas is reachable", async () => {
      const { first, second, third } = roles;
      cluster.stop(second, third);

      const error = await failureOf(put(first, entry, { w: "quorum", ...briefly() }));
      expect(error).to.include({ code: "quorum-unavailable", outcome: "not-applied" });
      expect(nodesWithKey()).to.deep.equal([]);
    });

    it("reports a partial write if the majority fails after the version was read", async () => {
      const { first } = roles;
      const client = new AbortController();
      cluster.network.intercept = ({ name }) => {
        if (name === "Replicate") {
          throw new Error("Connection reset");
        }
      };

      const failure = failureOf(put(first, entry, { w: "quorum", signal: client.signal }));
      await until("the coordinator has stored the key", () => nodesWithKey().length === 1);
      await first.map.writer.flush();
      client.abort();

      expect(await failure).to.include({ outcome: "partial", acked: 1, required: 2 });
    });
  });
});
