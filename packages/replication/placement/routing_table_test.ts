import { expect } from "chai";
import { PartitionSet } from "./partition_set.ts";
import { RoutingTable } from "./routing_table.ts";

describe("RoutingTable", () => {
  it("converges whatever the order of the merges", () => {
    const source = new RoutingTable("self");
    source.setRegistration("a", PartitionSet.of([1]));
    const older = source.toMessage();
    source.setRegistration("a", PartitionSet.of([2]));
    source.setReplicationFactor("all", Date.now());
    const newer = source.toMessage();

    for (const messages of [
      [older, newer],
      [newer, older],
    ]) {
      const table = new RoutingTable("self");
      messages.forEach((message) => table.merge(message));

      expect(table.partitionsOf("a").toArray()).to.deep.equal([2]);
      expect(table.replicationFactor).to.equal("all");
      expect(table.digest).to.equal(source.digest);
    }
  });

  it("tells which partitions were released since an earlier moment", () => {
    const table = new RoutingTable("self");
    table.setRegistration("a", PartitionSet.of([1, 2]));
    const before = table.changeCount;
    table.setRegistration("a", PartitionSet.of([2, 3]));

    const released = [1, 2, 3].filter((partition) => table.wasReleasedSince(partition, before));
    expect(released).to.deep.equal([1]);
    expect(table.wasReleasedSince(1, table.changeCount)).to.equal(false);
  });

  it("assumes a release in a revision that it has missed", () => {
    const member = new RoutingTable("a");
    const table = new RoutingTable("self");
    member.setRegistration("a", PartitionSet.of([1]));
    table.merge(member.toMessage());
    const before = table.changeCount;

    member.setRegistration("a", PartitionSet.of([]));
    member.setRegistration("a", PartitionSet.of([1]));
    table.merge(member.toMessage());

    expect(table.wasReleasedSince(1, before)).to.equal(true);
  });

  it("lets a removal win over a concurrent change by the member itself", () => {
    const member = new RoutingTable("self");
    const peer = new RoutingTable("self");
    member.setRegistration("a", PartitionSet.of([1]));
    peer.merge(member.toMessage());

    member.setRegistration("a", PartitionSet.of([1, 2]));
    peer.setRegistration("a", PartitionSet.of([]));
    expect(member.digest).not.to.equal(peer.digest);

    peer.merge(member.toMessage());
    member.merge(peer.toMessage());
    expect([member.partitionsOf("a").size, peer.partitionsOf("a").size]).to.deep.equal([0, 0]);
  });

  it("does not grow with the number of members that have left", () => {
    const table = new RoutingTable("self");
    const peer = new RoutingTable("peer");
    table.setRegistration("self", PartitionSet.of([1]));
    table.setRegistration("self", PartitionSet.of([]));

    for (let index = 0; index < 20_000; index++) {
      table.setRegistration(`member${index}`, PartitionSet.of([1]));
      table.setRegistration(`member${index}`, PartitionSet.of([]));
    }

    const message = table.toMessage();
    expect(message.registrations).to.have.length(256);
    expect(message.registrations[0]).to.include({ memberId: "self", revision: 2 });
    expect(peer.merge(message)).to.equal(false);
    expect(peer.digest).to.equal(table.digest);
  });

  it("changes its digest only when a registration changes", () => {
    const table = new RoutingTable("self");
    table.setRegistration("a", PartitionSet.of([1]));
    const { digest } = table;

    table.setRegistration("a", PartitionSet.of([1]));
    expect(table.digest).to.equal(digest);

    table.setRegistration("a", PartitionSet.of([1, 2]));
    expect(table.digest).not.to.equal(digest);
  });
});
