import { expect } from "chai";
import { createSimulation, type SimulatedNode, type Simulation } from "../../simulation/mod.ts";
import { addServerNode } from "../_test_utils.ts";

type Cluster = [SimulatedNode, SimulatedNode, ...SimulatedNode[]];

/** Adds a cluster whose first node is the seed of all the others. */
function addCluster(simulation: Simulation, size = 4): Cluster {
  const first = addServerNode(simulation);
  const addMember = () => addServerNode(simulation, { seeds: [first.address] });
  const cluster: Cluster = [first, addMember(), ...Array.from({ length: size - 2 }, addMember)];
  simulation.run(10_000);
  return cluster;
}

/** Whether all these nodes see each other alive at their current addresses. */
function areConnected(nodes: readonly SimulatedNode[]): boolean {
  return nodes.every((node) => {
    const alive = node.members().filter(({ state }) => state === "alive");
    return nodes.every(({ id, address }) =>
      alive.some((member) => member.id === id && member.address === address),
    );
  });
}

/** Asserts that the two groups of nodes have no member in common. */
function expectSeparate(left: readonly SimulatedNode[], right: readonly SimulatedNode[]): void {
  const knownTo = (nodes: readonly SimulatedNode[]) =>
    nodes.flatMap((node) => node.members().map(({ id }) => id));
  const knownToRight = new Set(knownTo(right));
  expect(knownTo(left).filter((id) => knownToRight.has(id))).to.deep.equal([]);
}

function restart(nodes: readonly SimulatedNode[]): void {
  for (const node of nodes) {
    node.kill();
    node.start();
  }
}

/** Restarts two nodes at each other's addresses. */
function swapAddresses(simulation: Simulation, [a, b]: [SimulatedNode, SimulatedNode]): void {
  const addressOfA = a.address;
  simulation.move(a, b.address);
  simulation.move(b, addressOfA);
  restart([a, b]);
}

describe("Seeds", () => {
  for (const role of ["seed", "member"] as const) {
    const index = role === "seed" ? 0 : 1;

    for (const exit of ["kill", "stop", "leave"] as const) {
      it(`keeps clusters apart when a ${role}'s address is reused after ${exit}()`, () => {
        // After these delays, a killed node is considered alive, suspect and dead respectively.
        for (const delayMs of [10, 1_500, 20_000]) {
          const simulation = createSimulation({ seed: delayMs });
          const ours = addCluster(simulation);
          const theirs = addCluster(simulation);
          const survivors = ours.toSpliced(index, 1);
          ours[index][exit]();
          simulation.run(delayMs);

          const newcomer = addServerNode(simulation, { seeds: [theirs[0].address] });
          simulation.move(newcomer, ours[index].address);
          restart([newcomer]);
          simulation.run(20_000);
          restart(survivors);
          simulation.run(20_000);

          expectSeparate(survivors, [...theirs, newcomer]);
          expect(areConnected([...theirs, newcomer])).to.equal(true);
        }
      });
    }
  }

  it("keeps clusters apart when their members swap addresses", () => {
    const simulation = createSimulation();
    const ours = addCluster(simulation);
    const theirs = addCluster(simulation);

    swapAddresses(simulation, [ours[0], theirs[0]]);
    simulation.run(30_000);

    expectSeparate(ours, theirs);
    expect(areConnected(ours)).to.equal(true);
    expect(areConnected(theirs)).to.equal(true);
  });

  it("reconnects two members that swap addresses and have no live seed", () => {
    const simulation = createSimulation();
    const [seed, first] = addCluster(simulation, 2);
    const second = addServerNode(simulation, { seeds: [seed.address] });
    simulation.run(10_000);
    seed.kill();

    swapAddresses(simulation, [first, second]);

    simulation.runUntil(() => areConnected([first, second]), 30_000);
  });

  it("joins a persisted seed after a restart without seeds", () => {
    const simulation = createSimulation();
    const seed = simulation.add();
    seed.kill();
    const node = simulation.add();
    node.join([seed.address]);
    simulation.run(1_000);

    restart([node, seed]);

    simulation.runUntil(() => areConnected([node, seed]), 30_000);
  });

  it("readmits a seed that lost its disk", () => {
    const simulation = createSimulation();
    const [seed, ...others] = addCluster(simulation);
    seed.kill();

    const blank = addServerNode(simulation);
    simulation.move(blank, seed.address);

    simulation.runUntil(
      () => others.every((node) => node.members().some(({ id }) => id === blank.id)),
      30_000,
    );
  });
});
