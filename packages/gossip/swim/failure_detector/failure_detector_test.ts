import { expect } from "chai";
import { createSimulation } from "../../simulation/mod.ts";
import { haveConverged, namesInState, recordChanges, startCluster } from "../_test_utils.ts";

describe("FailureDetector", () => {
  for (const size of [3, 12]) {
    it(`reports a crash to all of ${size} members within 3.5 virtual seconds on average`, () => {
      const runs = 10;
      let totalMs = 0;

      for (let seed = 1; seed <= runs; seed++) {
        const { simulation, nodes } = startCluster(size, seed);
        const survivors = nodes.slice(0, -1);
        // Each run crashes the node at another point of the protocol period.
        simulation.run(2_000 + 137 * seed);
        nodes.at(-1)?.kill();

        const isDetected = () => survivors.every((node) => namesInState(node, "dead").length === 1);
        totalMs += simulation.runUntil(isDetected, 30_000);
      }

      expect(totalMs / runs).to.be.below(3_500);
    });
  }

  it("detects that half of the cluster has crashed at once", () => {
    const { simulation, nodes: survivors } = startCluster(12);
    simulation.run(2_000);
    const victims = survivors.map(() => simulation.add({ seeds: [survivors[0].address] }));
    simulation.runUntil(() => haveConverged(simulation.nodes), 10_000);

    for (const victim of victims) {
      victim.kill();
    }

    simulation.runUntil(
      () => survivors.every((node) => namesInState(node, "dead").length === victims.length),
      20_000,
    );
  });

  it("suspects no member at 5% packet loss", () => {
    const { simulation, nodes } = startCluster(12);
    const changes = recordChanges(nodes);

    simulation.lossRate = 0.05;
    simulation.run(120_000);

    expect(changes).to.deep.equal([]);
  });

  it("suspects members at 40% packet loss, but declares none dead", () => {
    const { simulation, nodes } = startCluster(12);
    const changes = recordChanges(nodes);

    simulation.lossRate = 0.4;
    simulation.run(60_000);

    const states = changes.map(({ state }) => state);
    expect(states).to.include("suspect");
    expect(states).not.to.include("dead");
  });

  it("uses local health to limit the false suspicions of a node with a flapping network", () => {
    const { simulation, nodes } = startCluster(12);
    const changes = recordChanges(nodes);

    for (let flap = 0; flap < 60; flap++) {
      simulation.isolate([nodes[0]]);
      simulation.run(1_500);
      simulation.heal();
      simulation.run(500);
    }

    const amongHealthyNodes = changes.filter(
      ({ observer, member }) => observer !== "n0" && member !== "n0",
    );
    expect(amongHealthyNodes.length).to.be.below(250);
  });

  it("detects a crash with the local profile although its timers are up to 190 ms late", () => {
    const simulation = createSimulation();
    const observer = simulation.add({ profile: "local" });
    const victim = simulation.add({ profile: "local", seeds: [observer.address] });
    simulation.runUntil(() => haveConverged(simulation.nodes), 10_000);
    victim.kill();

    for (let count = 0; count < 100; count++) {
      observer.pause();
      simulation.run(190);
      observer.resume();
    }

    expect(namesInState(observer, "dead")).to.have.length(1);
  });

  it("does not count its own process pause towards a suspicion timeout", () => {
    const { simulation, nodes } = startCluster(5);
    const [observer, suspect, ...others] = nodes;
    suspect.pause();
    simulation.runUntil(() => namesInState(observer, "suspect").length === 1, 10_000);
    simulation.run(500);

    // The observer misses the refutation, and stays paused for longer than the suspicion timeout.
    observer.pause();
    suspect.resume();
    simulation.runUntil(
      () => others.every((node) => namesInState(node, "dead").join() === "n0"),
      30_000,
    );

    const changes = recordChanges(nodes);
    observer.resume();
    simulation.runUntil(() => haveConverged(nodes), 5_000);
    simulation.run(10_000);

    expect(changes.filter(({ state }) => state !== "alive")).to.deep.equal([]);
  });
});
