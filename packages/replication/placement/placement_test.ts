import { expect } from "chai";
import type { Peer } from "../peer.ts";
import { ALL_PARTITIONS } from "./partition_set.ts";
import { Placement } from "./placement.ts";

describe("Placement", () => {
  let peers: Peer[];
  let snapshot: Uint8Array;
  let placement: Placement;

  const options = {
    self: { id: "a" },
    peers: () => peers,
    hasSeeds: () => true,
    async saveSnapshot(bytes: Uint8Array) {
      snapshot = bytes;
    },
  };

  beforeEach(() => {
    peers = [];
    placement = new Placement(options);
    placement.transition("startBootstrap", ALL_PARTITIONS);
    placement.transition("finishBootstrap", ALL_PARTITIONS);
  });

  describe("of a cluster member", () => {
    beforeEach(() => placement.setReplicationFactor(2, Date.now()));

    it("restores its partitions and the replication factor after a restart", async () => {
      await placement.save();
      const restarted = new Placement({ ...options, snapshot });

      expect(restarted.states.stateOf(0)).to.equal("stale");
      expect(restarted.replicationFactor).to.equal(2);
    });

    it("returns a new preference list only after a change, even one that was undone", () => {
      const original = placement.preferenceList(0);
      placement.membersChanged();
      expect(placement.preferenceList(0)).to.equal(original);

      for (const members of [[{ id: "b", address: "b:1", isAlive: true }], []]) {
        peers = members;
        placement.membersChanged();
        placement.preferenceList(0);
      }
      expect(placement.preferenceList(0)).to.deep.equal(original);
      expect(placement.preferenceList(0)).not.to.equal(original);
    });

    it("is no longer in sync once it learns that a peer has removed it", async () => {
      const peer = new Placement({ ...options, self: { id: "b" } });
      await peer.mergeRoutingTable(placement.routingTable.toMessage());
      peer.removeMember("a");

      await placement.mergeRoutingTable(peer.routingTable.toMessage());
      expect(placement.states.inSync.size).to.equal(0);
    });
  });

  describe("of a provisional node", () => {
    beforeEach(() => placement.beginProvisional(1));

    it("releases all partitions when a peer appears", () => {
      peers = [{ id: "b", address: "b:5000", isAlive: true }];
      placement.membersChanged();

      expect(placement.states.registered.size).to.equal(0);
      expect(placement.routingTable.partitionsOf("a").size).to.equal(0);
    });

    it("has no partitions after a restart", async () => {
      await placement.save();
      expect(new Placement({ ...options, snapshot }).states.registered.size).to.equal(0);
    });

    it("does not pass its replication factor to a peer", async () => {
      const peer = new Placement({ ...options, self: { id: "b" } });
      await peer.mergeRoutingTable(placement.routingTable.toMessage());
      expect(peer.replicationFactor).to.equal(undefined);
    });
  });
});
