import { expect } from "chai";
import type { Peer } from "../peer.ts";
import { ALL_PARTITIONS } from "./partition_set.ts";
import { Placement } from "./placement.ts";

describe("Placement", () => {
  let peers: Peer[];
  let savedPlacement: Uint8Array;
  let placement: Placement;

  const options = {
    self: { id: "a" },
    peers: () => peers,
    async savePlacement(bytes: Uint8Array) {
      savedPlacement = bytes;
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
      const restarted = new Placement({ ...options, savedPlacement });

      expect(restarted.states.stateOf(0)).to.equal("lagging");
      expect(restarted.replicationFactor).to.equal(2);
    });

    it("returns a new preference list only after a change, even one that was undone", () => {
      const original = placement.preferenceList(0);
      placement.updateAssignment();
      expect(placement.preferenceList(0)).to.equal(original);

      for (const members of [[{ id: "b", address: "b:1", isAlive: true }], []]) {
        peers = members;
        placement.updateAssignment();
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

  describe("of a standalone node that joins a cluster", () => {
    beforeEach(() => {
      const member = new Placement({ ...options, self: { id: "b" } });
      member.setReplicationFactor(3, Date.now() - 1_000);
      member.transition("startBootstrap", ALL_PARTITIONS);

      placement.setReplicationFactor(1, Date.now());
      placement.join(member.routingTable.toMessage());
    });

    it("releases all partitions", () => {
      expect(placement.states.registered.size).to.equal(0);
      expect(placement.routingTable.memberIds).to.deep.equal(["b"]);
    });

    it("adopts the cluster's replication factor, although its own is newer", () => {
      expect(placement.replicationFactor).to.equal(3);
    });

    it("is not the sole member, even before it has met a peer", () => {
      expect(placement.isSoleMember).to.equal(false);
    });
  });
});
