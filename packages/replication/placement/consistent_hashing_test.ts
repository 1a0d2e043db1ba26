import { expect } from "chai";
import type { PlacementMember } from "../peer.ts";
import { preferenceList } from "./consistent_hashing.ts";
import { ALL_PARTITIONS } from "./partition_set.ts";

function createMembers(count: number): PlacementMember[] {
  return Array.from({ length: count }, (_, index) => ({ id: `node${index}` }));
}

/** The preference list of every partition. */
function assign(members: PlacementMember[], replicationFactor = 3): PlacementMember[][] {
  return ALL_PARTITIONS.map((partition) =>
    preferenceList(partition, { members, replicationFactor }),
  );
}

function shareOf(assignment: PlacementMember[][], memberId: string): number {
  const assigned = assignment.filter((replicas) => replicas.some(({ id }) => id === memberId));
  return assigned.length / assignment.length;
}

describe("preferenceList", () => {
  // Nodes of different releases must agree on these during a rolling upgrade.
  it("matches the test vectors of the protocol's SPEC.md", () => {
    const members = [
      { id: "a", zone: "x" },
      { id: "b", zone: "x", weight: 2 },
      { id: "c", zone: "y" },
      { id: "d", zone: "y" },
      { id: "e" },
    ];

    const lists = [0, 1, 2, 561, 1023].map((partition) =>
      preferenceList(partition, { members, replicationFactor: 4 })
        .map(({ id }) => id)
        .join(""),
    );

    expect(lists).to.deep.equal(["cbed", "aedb", "bced", "dbea", "adeb"]);
  });

  it("gives each member about the same share", () => {
    const members = createMembers(10);
    const assignment = assign(members);
    for (const { id } of members) {
      expect(shareOf(assignment, id)).to.be.closeTo(0.3, 0.05);
    }
  });

  it("moves partitions only to the member that joins", () => {
    const before = assign(createMembers(9));
    const after = assign(createMembers(10));
    for (const [partition, replicas] of after.entries()) {
      const existing = replicas.filter(({ id }) => id !== "node9");
      expect(before[partition]).to.include.deep.members(existing);
    }
  });

  it("gives a member of twice the weight twice the share", () => {
    const assignment = assign([{ id: "big", weight: 2 }, ...createMembers(20)], 1);
    expect(shareOf(assignment, "big")).to.be.closeTo(2 / 22, 0.03);
  });

  it("uses every zone before it uses one twice", () => {
    const members = createMembers(6).map(({ id }, index) => ({ id, zone: `zone${index % 2}` }));
    for (const replicas of assign(members)) {
      expect(replicas).to.have.length(3);
      expect(new Set(replicas.map(({ zone }) => zone)).size).to.equal(2);
    }
  });
});
