import process from "node:process";
import { expect } from "chai";
import { createSimulation, type SimulatedNode, type Simulation } from "../../simulation/mod.ts";
import { seededRandom } from "../../simulation/seeded_random.ts";
import { haveConverged } from "../_test_utils.ts";
import { Random } from "../random.ts";

/** Set the variable to try more random seeds. */
const RUNS = Number(process.env["DND_FORMATION_RUNS"] ?? 40);
const HOUR_MS = 3_600_000;

/** Returns the seeds of one of the nodes that have these addresses. All of them share the name. */
type Topology = (index: number, cluster: { addresses: string[]; name: string }) => string[];

const TOPOLOGIES = {
  "the first node as the seed of the others": (index, { addresses }) =>
    index === 0 ? [] : addresses.slice(0, 1),
  "the same two seeds": (_index, { addresses }) => addresses.slice(0, 2),
  "all nodes as seeds": (_index, { addresses }) => addresses,
  "all other nodes as seeds": (index, { addresses }) => addresses.toSpliced(index, 1),
  "all nodes as seeds, except on the first": (index, { addresses }) =>
    index === 0 ? [] : addresses,
  "one DNS name for all nodes": (_index, { name }) => [name],
  "a chain of seeds": (index, { addresses }) => addresses.slice(Math.max(0, index - 1), index),
  "a ring of seeds": (index, { addresses }) => [addresses.at(index - 1) ?? ""],
} satisfies Record<string, Topology>;

/** Adds the nodes of a cluster, without starting them. */
function addNodes(
  simulation: Simulation,
  { size, topology }: { size: number; topology: Topology },
): [SimulatedNode, SimulatedNode, ...SimulatedNode[]] {
  const name = `cluster-${simulation.nodes.length}:5000`;
  const addresses = Array.from({ length: size }, (_, index) => `node-${index}.${name}`);

  const nodes = addresses.map((address, index) => {
    const node = simulation.add({ seeds: topology(index, { addresses, name }), start: false });
    simulation.move(node, address);
    return node;
  });
  simulation.setName(name, nodes);
  return nodes as [SimulatedNode, SimulatedNode];
}

function startCluster(simulation: Simulation, topology: Topology) {
  const nodes = addNodes(simulation, { size: 3, topology });
  for (const node of nodes) {
    node.start();
  }
  simulation.runUntil(() => haveConverged(nodes), 60_000);
  return nodes;
}

function clusterIdsOf(nodes: readonly SimulatedNode[]): (string | undefined)[] {
  return [...new Set(nodes.map((node) => node.snapshot().clusterId))];
}

/** Restarts a node at its address, with other seeds. */
function restartWithSeeds(
  node: SimulatedNode,
  { simulation, seeds }: { simulation: Simulation; seeds: string[] },
): SimulatedNode {
  node.kill();
  const options = { id: node.id, snapshot: node.snapshot(), seeds, start: false };
  const restarted = simulation.add(options);
  simulation.move(restarted, node.address);
  restarted.start();
  return restarted;
}

describe("Nodes that start together @slow", () => {
  for (const [description, topology] of Object.entries<Topology>(TOPOLOGIES)) {
    it(`form one cluster with ${description}`, () => {
      for (let seed = 1; seed <= RUNS; seed++) {
        const random = new Random(seededRandom(seed));
        const simulation = createSimulation({ seed, maxDelayMs: 1 + 100 * random.below(1) ** 4 });
        const nodes = addNodes(simulation, { size: 2 + random.integerBelow(9), topology });

        simulation.lossRate = random.chance(0.5) ? random.below(0.6) : 0;
        for (let count = random.integerBelow(4); count > 0; count--) {
          simulation.isolate(nodes.filter(() => random.chance(0.4)));
        }
        const maxStartDelayMs = 10_000 * random.below(1) ** 8;
        for (const node of random.sample(nodes, nodes.length)) {
          node.start();
          simulation.run(random.below(maxStartDelayMs));
        }
        simulation.run(random.below(20_000));
        simulation.heal();
        simulation.run(random.below(5_000));
        simulation.lossRate = 0;

        const converge = () => simulation.runUntil(() => haveConverged(nodes), 120_000);
        expect(converge, `random seed ${seed}`).not.to.throw();
        simulation.run(2_000);
        expect(clusterIdsOf(nodes), `random seed ${seed}`).to.have.length(1);
      }
    });
  }

  it("form one cluster when forty of them start in the same instant", () => {
    for (const topology of Object.values<Topology>(TOPOLOGIES)) {
      const simulation = createSimulation();
      const nodes = addNodes(simulation, { size: 40, topology });

      nodes.forEach((node) => node.start());

      simulation.runUntil(() => haveConverged(nodes), 60_000);
    }
  });

  it("bring along a member that was down while its group joined another", () => {
    const simulation = createSimulation();
    const nodes = addNodes(simulation, { size: 5, topology: TOPOLOGIES["a chain of seeds"] });
    const absent = nodes.at(-1);
    simulation.isolate(nodes.slice(0, 2));
    nodes.forEach((node) => node.start());
    simulation.run(10_000);

    absent?.kill();
    simulation.heal();
    simulation.run(10_000);
    nodes.forEach((node) => node.kill());
    nodes.forEach((node) => node.start());

    simulation.runUntil(() => haveConverged(nodes), 30_000);
  });

  it("stay apart, and report it, once they have been separate clusters for an hour", () => {
    const simulation = createSimulation();
    const nodes = addNodes(simulation, { size: 4, topology: TOPOLOGIES["all nodes as seeds"] });
    simulation.isolate(nodes.slice(0, 2));
    nodes.forEach((node) => node.start());
    simulation.run(HOUR_MS + 10_000);

    simulation.heal();

    simulation.runUntil(() => nodes.every(({ foreignNodes }) => foreignNodes.length > 0), 30_000);
    expect(clusterIdsOf(nodes)).to.have.length(2);
  });
});

describe("New nodes that find each other before their cluster", () => {
  /** Hides the cluster until the new nodes have met, and expects all to converge soon after. */
  function expectToJoin(
    cluster: SimulatedNode[],
    options: { simulation: Simulation; newNodes: SimulatedNode[]; seed: number; withinMs: number },
  ): void {
    const { simulation, newNodes, seed, withinMs } = options;
    const random = new Random(seededRandom(seed));
    simulation.isolate(cluster);
    for (const node of random.sample(newNodes, newNodes.length)) {
      node.start();
      simulation.run(random.below(1_000));
    }
    simulation.runUntil(() => haveConverged(newNodes), 30_000);
    newNodes.forEach((node) => node.markEstablished());
    simulation.run(random.below(3_000));
    simulation.heal();

    const nodes = [...cluster, ...newNodes];
    const join = () => simulation.runUntil(() => clusterIdsOf(nodes).length === 1, withinMs);
    expect(join, `random seed ${seed}`).not.to.throw();
    const knowsAll = (node: SimulatedNode) =>
      nodes.every(({ id }) => node.members().some((member) => member.id === id));
    simulation.runUntil(() => nodes.every(knowsAll), 30_000);
  }

  for (const description of [
    "the first node as the seed of the others",
    "the same two seeds",
    "all nodes as seeds",
    "all other nodes as seeds",
    "all nodes as seeds, except on the first",
    "one DNS name for all nodes",
  ] as const) {
    const topology: Topology = TOPOLOGIES[description];

    it(`join it when they replace its first two nodes, with ${description}`, () => {
      for (let seed = 1; seed <= RUNS; seed++) {
        const simulation = createSimulation({ seed });
        const [first, second, ...survivors] = startCluster(simulation, topology);
        const replaced = [first, second];
        simulation.run(10_000);
        replaced.forEach((node) => (seed % 2 === 0 ? node.kill() : node.leave()));
        simulation.run(1_000);
        if (seed % 3 > 0) {
          survivors.forEach((node) => node.kill());
          survivors.forEach((node) => node.start());
        }

        const newNodes = replaced.map((node) => {
          const replacement = simulation.add({ seeds: node.snapshot().seeds, start: false });
          simulation.move(replacement, node.address);
          return replacement;
        });

        const isRandom = topology === TOPOLOGIES["one DNS name for all nodes"];
        const withinMs = isRandom ? 20_000 : 4_000;
        expectToJoin(survivors, { simulation, newNodes, seed, withinMs });
      }
    });
  }

  for (const description of ["all other nodes as seeds", "a ring of seeds"] as const) {
    it(`join it when only one lists it, with ${description}`, () => {
      for (let seed = 1; seed <= RUNS; seed++) {
        const simulation = createSimulation({ seed });
        const cluster = startCluster(simulation, TOPOLOGIES["the same two seeds"]);
        const topology: Topology = (index, names) => [
          ...TOPOLOGIES[description](index, names),
          ...(index === 0 ? [cluster[0].address] : []),
        ];
        const newNodes = addNodes(simulation, { size: 2 + (seed % 4), topology });

        expectToJoin(cluster, { simulation, newNodes, seed, withinMs: 4_000 });
      }
    });
  }
});

describe("Two clusters with the same name", () => {
  /** Runs a scenario on two new clusters, for every topology and for each of our nodes. */
  function forEachCase(
    scenario: (clusters: {
      simulation: Simulation;
      node: SimulatedNode;
      others: SimulatedNode[];
      theirs: ReturnType<typeof startCluster>;
    }) => void,
  ): void {
    let seed = 0;
    for (const topology of Object.values<Topology>(TOPOLOGIES)) {
      for (let index = 0; index < 3; index++) {
        const simulation = createSimulation({ seed: ++seed });
        const others: SimulatedNode[] = startCluster(simulation, topology);
        const theirs = startCluster(simulation, topology);
        const [node] = others.splice(index, 1) as [SimulatedNode];
        scenario({ simulation, node, others, theirs });
      }
    }
  }

  it("stay apart, and both report it, when a member restarts with a seed of the other", () => {
    forEachCase(({ simulation, node, others, theirs }) => {
      const [seed] = theirs;

      const restarted = restartWithSeeds(node, { simulation, seeds: [seed.address] });
      simulation.run(15_000);

      expect(haveConverged([restarted, ...others]) && haveConverged(theirs)).to.equal(true);
      expect(restarted.foreignNodes).to.deep.equal([
        {
          id: seed.id,
          address: seed.address,
          clusterId: seed.snapshot().clusterId,
          isSeed: true,
          wasMember: false,
        },
      ]);
      expect(seed.foreignNodes.map(({ id }) => id)).to.deep.equal([node.id]);

      restartWithSeeds(restarted, { simulation, seeds: others.map(({ address }) => address) });
      simulation.runUntil(() => seed.foreignNodes.length === 0, 30_000);
    });
  });

  it("stay apart when a running member is told to join the other", () => {
    forEachCase(({ simulation, node, others, theirs }) => {
      node.join(theirs.map(({ address }) => address));
      simulation.run(15_000);

      expect(haveConverged([node, ...others]) && haveConverged(theirs)).to.equal(true);
    });
  });

  it("stay apart when a node of one takes over the address of a seed of the other", () => {
    forEachCase(({ simulation, node, others, theirs }) => {
      node.leave();
      simulation.run(2_000);
      theirs[1].kill();
      simulation.move(theirs[1], node.address);
      theirs[1].start();
      simulation.run(30_000);

      expect(haveConverged(others) && haveConverged(theirs)).to.equal(true);
    });
  });

  for (const [absence, dataAgeMs] of [
    ["stopped", 2_000],
    ["unreachable", 20_000],
  ] as const) {
    it(`stay apart when one stores data at the addresses of the other, which was ${absence}`, () => {
      const simulation = createSimulation();
      const topology = TOPOLOGIES["the first node as the seed of the others"];
      const [seed, ...ours] = startCluster(simulation, topology);
      seed.kill();
      simulation.isolate(ours);

      const first = simulation.add({ start: false });
      simulation.move(first, seed.address);
      first.start();
      const theirs = [first, simulation.add({ seeds: [first.address] })];
      first.markEstablished();
      simulation.run(dataAgeMs);
      if (absence === "stopped") {
        ours.forEach((node) => node.kill());
        ours.forEach((node) => node.start());
      }
      simulation.heal();
      simulation.run(30_000);

      expect(haveConverged(theirs)).to.equal(true);
      expect(first.foreignNodes.map(({ wasMember }) => wasMember)).to.deep.equal([true, true]);
    });
  }

  it("stay apart when one is a single node that has just stored data", () => {
    const simulation = createSimulation();
    const [node] = startCluster(simulation, TOPOLOGIES["the same two seeds"]);
    const single = simulation.add();
    single.markEstablished();

    node.join([single.address]);
    simulation.run(15_000);

    expect(haveConverged([single])).to.equal(true);
  });

  it("are not bridged by new nodes that have seeds in both", () => {
    forEachCase(({ simulation, node, others, theirs }) => {
      // Until then, a new node counts as one of those that form the cluster.
      simulation.run(6_000);
      const seeds = [node.address, theirs[0].address];
      const newcomers = [seeds, seeds.toReversed(), seeds].map((seeds) =>
        simulation.add({ seeds }),
      );
      simulation.run(15_000);

      for (const cluster of [[node, ...others], theirs]) {
        const [clusterId] = clusterIdsOf(cluster);
        const joined = newcomers.filter((newcomer) => newcomer.snapshot().clusterId === clusterId);
        expect(haveConverged([...cluster, ...joined])).to.equal(true);
      }
      expect(clusterIdsOf(simulation.nodes)).to.have.length(2);
    });
  });
});
