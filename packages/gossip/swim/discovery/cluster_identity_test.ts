import process from "node:process";
import { expect } from "chai";
import { createSimulation, type SimulatedNode, type Simulation } from "../../simulation/mod.ts";
import { seededRandom } from "../../simulation/seeded_random.ts";
import { addServerNode, haveConverged } from "../_test_utils.ts";
import { Random } from "../random.ts";

/** Set the variable to try more random seeds. */
const RUNS = Number(process.env["DND_FORMATION_RUNS"] ?? 40);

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
    const node = addServerNode(simulation, {
      seeds: topology(index, { addresses, name }),
      start: false,
    });
    simulation.move(node, address);
    return node;
  });
  simulation.setName(name, nodes);
  return nodes as [SimulatedNode, SimulatedNode];
}

/** Does what `dnd init` does, unless the node has founded a cluster because it has no seeds. */
function found(node: SimulatedNode): void {
  if (node.savedMembership().clusterId === undefined) {
    node.setClusterId(node.id.slice(0, 16));
  }
}

function startCluster(simulation: Simulation, topology: Topology) {
  const nodes = addNodes(simulation, { size: 3, topology });
  for (const node of nodes) {
    node.start();
  }
  found(nodes[0]);
  simulation.runUntil(() => haveConverged(nodes), 60_000);
  return nodes;
}

function clusterIdsOf(nodes: readonly SimulatedNode[]): (string | undefined)[] {
  return [...new Set(nodes.map((node) => node.savedMembership().clusterId))];
}

/** Restarts a node at its address, with other seeds. */
function restartWithSeeds(
  node: SimulatedNode,
  { simulation, seeds }: { simulation: Simulation; seeds: string[] },
): SimulatedNode {
  node.kill();
  const options = { id: node.id, savedMembership: node.savedMembership(), seeds, start: false };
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
        found(nodes[0]);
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
      found(nodes[0]);

      simulation.runUntil(() => haveConverged(nodes), 60_000);
    }
  });
});

describe("Nodes with the default cluster id", () => {
  it("meet if they are each other's seeds", () => {
    const simulation = createSimulation();
    const nodes = [1, 2, 3].map(() => simulation.add({ seeds: ["all:5000"], start: false }));
    simulation.setName("all:5000", nodes);

    nodes.forEach((node) => node.start());

    simulation.runUntil(() => haveConverged(nodes), 30_000);
  });
});

describe("Nodes without a cluster id", () => {
  for (const description of [
    "the same two seeds",
    "all nodes as seeds",
    "all other nodes as seeds",
    "one DNS name for all nodes",
  ] as const) {
    it(`form no group while their cluster is unreachable, with ${description}`, () => {
      const simulation = createSimulation();
      const [first, second, ...survivors] = startCluster(simulation, TOPOLOGIES[description]);
      simulation.isolate(survivors);
      const newNodes = [first, second].map((node) => {
        node.kill();
        const { seeds } = node.savedMembership();
        const replacement = addServerNode(simulation, { seeds, start: false });
        simulation.move(replacement, node.address);
        replacement.start();
        return replacement;
      });

      simulation.run(600_000);
      expect(clusterIdsOf(newNodes)).to.deep.equal([undefined]);
      expect(newNodes.map((node) => node.members().length)).to.deep.equal([1, 1]);

      simulation.heal();
      simulation.runUntil(() => haveConverged([...survivors, ...newNodes]), 120_000);
    });
  }

  it("ignore another cluster that has one of them as a seed, while their own seeds are down", () => {
    const simulation = createSimulation();
    const [wiped] = addNodes(simulation, { size: 3, topology: TOPOLOGIES["all nodes as seeds"] });
    wiped.start();
    simulation.add({ seeds: [wiped.address] });

    simulation.run(60_000);

    expect(clusterIdsOf([wiped])).to.deep.equal([undefined]);
  });

  for (const [state, downtimeMs, limitMs] of [
    ["alive", 0, 3_200],
    ["suspect", 4_000, 1_200],
    ["dead", 60_000, 1_200],
  ] as const) {
    it(`replace the ${state} member at their address promptly, if they have no seeds`, () => {
      for (let seed = 1; seed <= 20; seed++) {
        const simulation = createSimulation({ seed });
        const topology = TOPOLOGIES["the first node as the seed of the others"];
        const [founder, lost] = startCluster(simulation, topology);
        lost.kill();
        simulation.run(downtimeMs + 47 * seed);

        const replacement = simulation.add({ clusterId: null, start: false });
        replacement.on("offer", (offer) => replacement.setClusterId(offer.clusterId, offer.member));
        simulation.move(replacement, lost.address);
        replacement.start();
        simulation.run(limitMs);

        expect(clusterIdsOf([founder, replacement]), `random seed ${seed}`).to.have.length(1);
      }
    });
  }

  it("know the member whose offer they have accepted, even if it crashes at that moment", () => {
    const simulation = createSimulation();
    const founder = addServerNode(simulation);
    const joiner = addServerNode(simulation, { seeds: [founder.address] });
    joiner.on("offer", () => founder.kill());

    simulation.run(60_000);

    expect(joiner.members().find(({ id }) => id === founder.id)).to.include({ state: "dead" });
  });

  it("stay unknown to the cluster until the application has accepted an offer", () => {
    const simulation = createSimulation();
    const member = simulation.add();
    simulation.add({ clusterId: null, seeds: [member.address] });

    simulation.run(60_000);

    expect(haveConverged([member])).to.equal(true);
  });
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
      simulation.run(1_400);
      // A refusal this brief may still be followed by an accepted offer.
      expect(restarted.foreignNodes).to.deep.equal([]);
      simulation.run(13_600);

      expect(haveConverged([restarted, ...others]) && haveConverged(theirs)).to.equal(true);
      expect(restarted.foreignNodes).to.deep.equal([
        {
          id: seed.id,
          address: seed.address,
          clusterId: seed.savedMembership().clusterId,
          ephemeral: false,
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

      const first = addServerNode(simulation, { start: false });
      simulation.move(first, seed.address);
      first.start();
      const theirs = [first, addServerNode(simulation, { seeds: [first.address] })];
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

  for (const [outcome, dataAgeMs, clusterCount] of [
    ["merge", 5_000, 1],
    ["stay apart", 20_000, 2],
  ] as const) {
    it(`${outcome} when one is a single node at a lost seed's address, with data ${dataAgeMs} ms old`, () => {
      const simulation = createSimulation();
      const topology = TOPOLOGIES["the first node as the seed of the others"];
      const [seed, ...ours] = startCluster(simulation, topology);
      seed.kill();
      simulation.isolate(ours);

      const single = addServerNode(simulation, { start: false });
      simulation.move(single, seed.address);
      single.start();
      single.markEstablished();
      simulation.run(dataAgeMs);
      simulation.heal();
      simulation.run(30_000);

      expect(clusterIdsOf([single, ...ours])).to.have.length(clusterCount);
    });
  }

  it("stay apart when one is a single node that has just stored data", () => {
    const simulation = createSimulation();
    const [node] = startCluster(simulation, TOPOLOGIES["the same two seeds"]);
    const single = addServerNode(simulation);
    single.markEstablished();

    node.join([single.address]);
    simulation.run(15_000);

    expect(haveConverged([single])).to.equal(true);
  });

  it("are not bridged by new nodes that have seeds in both", () => {
    forEachCase(({ simulation, node, others, theirs }) => {
      const seeds = [node.address, theirs[0].address];
      const newcomers = [seeds, seeds.toReversed(), seeds].map((seeds) =>
        addServerNode(simulation, { seeds }),
      );
      simulation.run(15_000);

      for (const cluster of [[node, ...others], theirs]) {
        const [clusterId] = clusterIdsOf(cluster);
        const joined = newcomers.filter(
          (newcomer) => newcomer.savedMembership().clusterId === clusterId,
        );
        expect(haveConverged([...cluster, ...joined])).to.equal(true);
      }
      expect(clusterIdsOf(simulation.nodes)).to.have.length(2);
    });
  });
});
