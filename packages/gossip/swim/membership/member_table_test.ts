import { decode, encode, MemberState } from "@dnd/protocol";
import { expect } from "chai";
import { createSimulation, type SimulatedNode } from "../../simulation/mod.ts";
import { haveConverged, memberUpdate, savedMembershipOf } from "../_test_utils.ts";
import { MAX_TOMBSTONES } from "./member_table.ts";

const YEAR_MS = 365 * 86_400_000;

function tombstoneIds(node: SimulatedNode): string[] {
  const updates = node.savedMembership().members.map(({ update }) => update);
  const tombstones = updates.filter(({ state }) => state >= MemberState.left);
  return tombstones.map(({ id }) => id).sort();
}

/** Returns the packets that the nodes send in ten seconds, once they have had time to settle. */
function idlePackets(simulation: ReturnType<typeof createSimulation>): number {
  simulation.run(20_000);
  const before = simulation.packetsSent;
  simulation.run(10_000);
  return simulation.packetsSent - before;
}

describe("A cluster with a long history", () => {
  it("keeps only the latest tombstones, and falls idle, after thousands of departures @slow", () => {
    const simulation = createSimulation();
    const seed = simulation.add();
    const seeds = [seed.address];
    const nodes = [seed, simulation.add({ seeds }), simulation.add({ seeds })];
    const packetsAtFirst = idlePackets(simulation);

    // A tool may speak for many members, which is cheaper to simulate than a process for each.
    const departedIds: string[] = [];
    for (let index = 0; index < 3 * MAX_TOMBSTONES; index++) {
      const id = index.toString(16).padStart(8, "0").repeat(4);
      const update = memberUpdate({ id, incarnation: index + 1, ephemeral: index % 2 === 0 });
      const updates = [update, { ...update, state: MemberState.left }];
      const packet = decode("Packet", encode("Packet", { cluster: "dnd", join: true, updates }));
      nodes.forEach((node) => node.receive(packet, update.address));
      simulation.run(10);
      if (!update.ephemeral) {
        departedIds.push(id);
      }
    }

    expect(idlePackets(simulation)).to.be.at.most(packetsAtFirst + 10);
    nodes.push(simulation.add({ seeds }));
    simulation.runUntil(() => haveConverged(nodes), 500);
    simulation.run(30_000);
    for (const node of nodes) {
      expect(tombstoneIds(node)).to.deep.equal(departedIds.slice(-MAX_TOMBSTONES));
    }
  });

  for (const exit of ["leave", "forget"] as const) {
    it(`keeps the tombstone from a ${exit}, even if all others have a later clock`, () => {
      const incarnation = (Date.UTC(2026, 5, 1) + 10 * YEAR_MS) * 1_000;
      const tombstones = Array.from({ length: MAX_TOMBSTONES }, (_, index) => {
        const id = index.toString(16).padStart(8, "0").repeat(4);
        return memberUpdate({ id, incarnation, state: MemberState.left });
      });
      const simulation = createSimulation();
      const seed = simulation.add({ savedMembership: savedMembershipOf(tombstones) });
      const member = simulation.add({ seeds: [seed.address] });
      simulation.runUntil(() => member.savedMembership().members.length > MAX_TOMBSTONES, 30_000);

      if (exit === "leave") {
        member.leave();
      } else {
        member.stop();
        simulation.run(1_000);
        seed.forget(member.id);
      }
      simulation.run(1_000);

      expect(tombstoneIds(seed)).to.have.length(MAX_TOMBSTONES).and.include(member.id);
    });
  }
});
