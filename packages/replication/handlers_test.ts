import assert from "node:assert/strict";
import { mock } from "node:test";
import { internalKey, partitionOf } from "@dnd/protocol";
import { createEntry } from "@dnd/store/replica";
import { expect } from "chai";
import { patiently, StaticCluster, type TestNode, textEntry } from "./_test_utils.ts";
import type { Peer } from "./peer.ts";
import type { RemoteReplica } from "./peers/remote_replica.ts";
import { ALL_PARTITIONS } from "./placement/partition_set.ts";

describe("RPC handlers", () => {
  let cluster: StaticCluster;
  let server: TestNode;
  let channel: RemoteReplica;

  beforeEach(async () => {
    cluster = await StaticCluster.create(2);
    server = cluster.node(1);
    channel = cluster.node(0).rpc.to(cluster.node(0).placement.findPeer(server.id) as Peer);
  });
  afterEach(() => cluster[Symbol.asyncDispose]());

  for (const [name, priority, expected] of [
    ["Read", undefined, { requests: 1, slices: 0 }],
    ["Read", "housekeeping", { requests: 1, slices: 0 }],
    ["Read", "unpaced", { requests: 0, slices: 0 }],
    ["Scan", "paced", { requests: 0, slices: 1 }],
    ["Repair", undefined, { requests: 0, slices: 1 }],
    ["Repair", "unpaced", { requests: 0, slices: 0 }],
  ] as const) {
    it(`schedule a ${name} whose priority is ${priority}`, async () => {
      const requests = mock.method(server.pacer, "recordRequest").mock;
      const slices = mock.method(server.pacer, "run").mock;
      await channel.call(name, { priority });
      expect({ requests: requests.callCount(), slices: slices.callCount() }).to.eql(expected);
    });
  }

  it("reject a malformed request", async () => {
    const send = cluster.network.transportOf("unknown-node");
    const peer = { id: server.id, address: server.id, isAlive: true };
    const request = send(peer, { name: "Read", body: Buffer.of(0xff), ...patiently() });
    await assert.rejects(request, { code: "invalid-request" });
  });

  it("do not acknowledge a refused write if draining ends before the response", async () => {
    const { map, placement } = server;
    placement.states.startDraining([partitionOf("refused")]);
    map.once("change", () => placement.states.stopDraining(ALL_PARTITIONS));

    const [refused, accepted] = await Promise.allSettled(
      ["refused", "accepted"].map((key) =>
        channel.replicate(createEntry(textEntry(key, ""), map.clock.now())),
      ),
    );
    expect([refused?.status, accepted?.status]).to.deep.equal(["rejected", "fulfilled"]);
  });

  it("count a lagging replica as in sync", async () => {
    server.placement.transition("markLagging", ALL_PARTITIONS);

    expect(await channel.read("k", "value")).to.include({ isInSync: true });
  });

  it("count registers with the values, and tombstones apart, for the size of a transfer", async () => {
    const entry = await server.map.set("k", 1);
    await server.map.merge([{ ...entry, key: internalKey("p", "k") }]);
    await server.map.delete("deleted");

    expect(await channel.call("GetDigests", {})).to.include({ keyCount: 2, tombstoneCount: 1 });
  });

  it("spread a routing table change with any response", async () => {
    server.placement.setReplicationFactor(1, Date.now());
    await channel.read("k", "value");
    expect(cluster.node(0).placement.replicationFactor).to.equal(1);
  });
});
