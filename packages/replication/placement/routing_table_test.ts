import { expect } from "chai";
import { PartitionSet } from "./partition_set.ts";
import { RoutingTable } from "./routing_table.ts";

describe("RoutingTable", () => {
  it("converges whatever the order of the merges", () => {
    const source = new RoutingTable("self");
    source.setRoute("a", PartitionSet.of([1]));
    const older = source.toMessage();
    source.setRoute("a", PartitionSet.of([2]));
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

  it("lets a removal win over a concurrent change by the member itself", () => {
    const member = new RoutingTable("self");
    const peer = new RoutingTable("self");
    member.setRoute("a", PartitionSet.of([1]));
    peer.merge(member.toMessage());

    member.setRoute("a", PartitionSet.of([1, 2]));
    peer.setRoute("a", PartitionSet.of([]));
    expect(member.digest).not.to.equal(peer.digest);

    peer.merge(member.toMessage());
    member.merge(peer.toMessage());
    expect([member.partitionsOf("a").size, peer.partitionsOf("a").size]).to.deep.equal([0, 0]);
  });

  it("does not grow with the number of members that have left", () => {
    const table = new RoutingTable("self");
    const peer = new RoutingTable("peer");
    table.setRoute("self", PartitionSet.of([1]));
    table.setRoute("self", PartitionSet.of([]));

    for (let index = 0; index < 20_000; index++) {
      table.setRoute(`member${index}`, PartitionSet.of([1]));
      table.setRoute(`member${index}`, PartitionSet.of([]));
    }

    const message = table.toMessage();
    expect(message.routes).to.have.length(256);
    expect(message.routes[0]).to.include({ memberId: "self", revision: 2 });
    expect(peer.merge(message)).to.equal(false);
    expect(peer.digest).to.equal(table.digest);
  });

  it("changes its digest only when a route changes", () => {
    const table = new RoutingTable("self");
    table.setRoute("a", PartitionSet.of([1]));
    const { digest } = table;

    table.setRoute("a", PartitionSet.of([1]));
    expect(table.digest).to.equal(digest);

    table.setRoute("a", PartitionSet.of([1, 2]));
    expect(table.digest).not.to.equal(digest);
  });
});
