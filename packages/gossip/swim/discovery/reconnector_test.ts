import { expect } from "chai";
import { createSimulation, type SimulatedNode } from "../../simulation/mod.ts";
import { haveConverged, namesInState, recordChanges } from "../_test_utils.ts";

describe("Reconnector", () => {
  /** Starts four nodes, and splits them in half until each side considers the other dead. */
  function startPartitionedCluster() {
    const simulation = createSimulation();
    const first = simulation.add({ name: "n0", ephemeral: true });
    const second = simulation.add({ name: "n1", ephemeral: true, seeds: [first.address] });
    simulation.runUntil(() => haveConverged([first, second]), 5_000);

    const third = simulation.add({ name: "n2", savedMembership: second.savedMembership() });
    const fourth = simulation.add({ name: "n3", savedMembership: second.savedMembership() });
    const nodes = [first, second, third, fourth];
    simulation.runUntil(() => haveConverged(nodes), 30_000);

    simulation.isolate([first, third]);
    simulation.runUntil(
      () => nodes.every((node) => namesInState(node, "dead").length === 2),
      60_000,
    );
    simulation.run(30_000);
    return { simulation, nodes };
  }

  it("reunites all members after a network partition, and suspects none meanwhile", () => {
    const { simulation, nodes } = startPartitionedCluster();
    const changes = recordChanges(nodes);

    simulation.heal();
    simulation.runUntil(() => haveConverged(nodes), 10_000);

    expect(changes.filter(({ state }) => state !== "alive")).to.deep.equal([]);
  });

  it("recognises members that restart at each other's addresses", () => {
    // Names default to addresses, so a node that moves also takes over another member's name.
    const simulation = createSimulation();
    const seeds = [simulation.add().address];
    const addMember = () => simulation.add({ seeds });
    const [a, b, c] = [addMember(), addMember(), addMember(), addMember()];

    // A member that has answered a node's probe is never replaced by that node.
    simulation.run(10_000);
    let forgottenEvents = 0;
    for (const node of [a, b, c]) {
      node.on("forgotten", () => forgottenEvents++);
    }

    function rotateAddresses(nodes: SimulatedNode[], downtimeMs: number): void {
      const addresses = nodes.map(({ address }) => address);
      for (const node of nodes) {
        node.kill();
      }
      simulation.run(downtimeMs);

      for (const [index, node] of nodes.entries()) {
        simulation.move(node, addresses[(index + 1) % nodes.length] ?? "");
        node.start();
        simulation.run(downtimeMs);
      }
      simulation.runUntil(() => haveConverged(simulation.nodes), 10_000);
    }

    rotateAddresses([a, b], 30_000);
    rotateAddresses([a, b, c], 0);

    expect(forgottenEvents).to.equal(0);
  });
});
