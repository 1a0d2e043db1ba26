import { sleep } from "@dnd/async";
import { partitionOf } from "@dnd/protocol";
import { expect } from "chai";
import {
  at,
  blackhole,
  briefly,
  failureOf,
  StaticCluster,
  textOf,
  read,
  readHeader,
} from "../_test_utils.ts";

describe("read", () => {
  let cluster: StaticCluster;
  let roles: ReturnType<StaticCluster["rolesFor"]>;
  beforeEach(async () => {
    cluster = await StaticCluster.create(5);
    roles = cluster.rolesFor("k");
  });
  afterEach(() => cluster[Symbol.asyncDispose]());

  describe("at the consistency level one", () => {
    it("uses the local replica, even if it is outdated", async () => {
      const { first, second } = roles;
      await second.map.set("k", "old");
      await first.map.set("k", "new");
      cluster.stop(...cluster.nodes.filter((node) => node !== second));

      expect(textOf(await read(second, "k", at("one")))).to.equal("old");
    });

    it("lets a lagging replica answer alone", async () => {
      const { second } = roles;
      second.placement.transition("markLagging", [partitionOf("k")]);

      expect(await read(second, "k", at("one"))).to.equal(undefined);
      expect(cluster.network.rpcs).to.deep.equal([]);
    });

    it("reads from a peer if the local replica is out of sync", async () => {
      const { first, second } = roles;
      await first.map.set("k", "new");
      second.placement.transition("markOutOfSync", [partitionOf("k")]);
      cluster.stop(roles.third);

      expect(textOf(await read(second, "k", at("one")))).to.equal("new");
    });

    it("does not confirm an absence with a local read from before its bootstrap", async () => {
      const { first, second } = roles;
      const entry = await first.map.set("k", "value");
      second.placement.transition("markOutOfSync", [partitionOf("k")]);
      cluster.network.intercept = async () => {
        await sleep(10);
        await second.map.merge([entry]);
        second.placement.transition("finishBootstrap", [partitionOf("k")]);
        await blackhole();
      };

      expect(textOf(await read(second, "k", at("one")))).to.equal("value");
    });

    it("hedges to the other replicas if the preferred one does not respond", async () => {
      const { first, second, third, outsider } = roles;
      await third.map.merge([await second.map.set("k", "value")]);
      cluster.network.intercept = ({ to }) => (to === first.id ? blackhole() : undefined);

      expect(textOf(await read(outsider, "k", at("one")))).to.equal("value");
    });

    it("fails rather than report a key as absent if no replica is reachable", async () => {
      const { first, second, third, outsider } = roles;
      cluster.stop(first, second, third);

      expect(await failureOf(read(outsider, "k", at("one")))).to.include({ code: "not-ready" });
    });
  });

  describe("with a quorum", () => {
    it("returns the newest version", async () => {
      const { first, second, third, outsider } = roles;
      await second.map.merge([await first.map.set("k", "old")]);
      await second.map.set("k", "new");
      cluster.stop(third);

      expect(textOf(await read(outsider, "k", at("quorum")))).to.equal("new");
    });

    it("lets a newer tombstone override a value", async () => {
      const { first, second, third, outsider } = roles;
      await second.map.merge([await first.map.set("k", "old")]);
      await second.map.delete("k");
      cluster.stop(third);

      expect(await read(outsider, "k", at("quorum"))).to.equal(undefined);
    });

    it("repairs outdated replicas before it responds", async () => {
      const { first, second, third, outsider } = roles;
      await first.map.set("k", "new");
      cluster.stop(third);

      await read(outsider, "k", at("quorum"));
      expect(second.map.get("k")).to.equal("new");
    });

    it("takes one RPC for a small value, even if the local replica is behind", async () => {
      const { first, second, third } = roles;
      await second.map.merge([await first.map.set("k", "old")]);
      await second.map.set("k", "new");
      cluster.stop(third);

      expect(textOf(await read(first, "k", at("quorum")))).to.equal("new");
      expect(first.map.get("k")).to.equal("new");
      expect(cluster.network.rpcs.map(({ name }) => name)).to.deep.equal(["Read"]);
    });

    it("repairs a value of which only the header is wanted", async () => {
      const { first, second, third, outsider } = roles;
      await first.map.set("k", "new");
      cluster.stop(third);

      await readHeader(outsider, "k", at("quorum"), "header");
      expect(second.map.get("k")).to.equal("new");
    });

    for (const size of [0, 10, 20_000, 500_000]) {
      it(`serves concurrent reads of the header, the type and all ${size} bytes`, async () => {
        const { first, second, third, outsider } = roles;
        const entry = await first.map.set("k", Buffer.alloc(size));
        await Promise.all([second.map.merge([entry]), third.map.merge([entry])]);

        const [header, typed, whole] = await Promise.all([
          readHeader(outsider, "k", at("quorum"), "header"),
          readHeader(outsider, "k", at("quorum"), "type"),
          read(outsider, "k", at("quorum")),
        ]);

        expect(header).to.include({ size });
        expect(typed).to.include({ size, contentType: entry.contentType });
        expect(whole?.value).to.have.length(size);
      });
    }

    it("refuses a fetched value that is older than its header", async () => {
      const { first, second, third, outsider } = roles;
      const old = await first.map.set("k", "old");
      const entry = await first.map.set("k", Buffer.alloc(100_000));
      await Promise.all([second.map.merge([entry]), third.map.merge([entry])]);
      let fetchCount = 0;
      for (const channel of outsider.placement.peers.map((peer) => outsider.rpc.to(peer))) {
        const fetch = channel.fetch.bind(channel);
        channel.fetch = async (...args) => (fetchCount++ === 0 ? old : fetch(...args));
      }

      const found = await read(outsider, "k", at("quorum"));
      expect(found?.version).to.equal(entry.version);
    });

    it("fails if read repair cannot reach a majority", async () => {
      const { first, third, outsider } = roles;
      await first.map.set("k", "new");
      cluster.stop(third);
      cluster.network.intercept = ({ name }) => {
        if (name === "Replicate") {
          throw new Error("Connection reset");
        }
      };

      const error = await failureOf(read(outsider, "k", at("quorum", briefly())));
      expect(error).to.include({ code: "quorum-unavailable" });
    });

    it("writes nothing if the replicas agree", async () => {
      const { first, second, third, outsider } = roles;
      const entry = await first.map.set("k", "value");
      await Promise.all([second.map.merge([entry]), third.map.merge([entry])]);

      await read(outsider, "k", at("all"));
      expect(cluster.network.rpcs.map(({ name }) => name)).not.to.include("Replicate");
    });

    it("fails if only a minority of the replicas is reachable", async () => {
      const { first, second, third } = roles;
      cluster.stop(second, third);

      const error = await failureOf(read(first, "k", at("quorum", briefly())));
      expect(error).to.include({ code: "quorum-unavailable" });
    });
  });
});
