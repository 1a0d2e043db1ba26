import { MemberState } from "@dnd/protocol";
import { expect } from "chai";
import { createSimulation, type SimulatedNode, type Simulation } from "../../simulation/mod.ts";
import {
  haveConverged,
  memberUpdate,
  namesInState,
  savedMembershipOf,
  startCluster,
} from "../_test_utils.ts";

const DAY_MS = 86_400_000;

/**
 * Skips ahead in time: restarts a node from a saved membership that is older by the given uptime.
 */
function restartAfter(
  node: SimulatedNode,
  { simulation, extraUptimeMs }: { simulation: Simulation; extraUptimeMs: number },
): SimulatedNode {
  const name = node.members().find(({ self }) => self)?.name;
  const savedMembership = node.savedMembership();
  node.kill();

  const uptimeMs = savedMembership.uptimeMs + extraUptimeMs;
  return simulation.add({ id: node.id, name, savedMembership: { ...savedMembership, uptimeMs } });
}

/** Starts four nodes, kills n3, and lets n0 see it dead for the given time. */
function startWithDeadMember(deadForMs: number) {
  const { simulation, nodes } = startCluster(4);
  const [first, second, third, dead] = nodes;
  dead.kill();
  simulation.runUntil(() => namesInState(first, "dead").length === 1, 30_000);

  const observer = restartAfter(first, { simulation, extraUptimeMs: deadForMs });
  return { simulation, observer, survivors: [observer, second, third], dead };
}

describe("Reaping", () => {
  it("keeps a member that has been dead for less than six days", () => {
    const { simulation, observer } = startWithDeadMember(5.9 * DAY_MS);

    simulation.run(5_000);

    expect(namesInState(observer, "dead")).to.deep.equal(["n3"]);
  });

  it("forgets a member that has been dead for six days", () => {
    const { simulation, survivors } = startWithDeadMember(6 * DAY_MS);

    simulation.runUntil(() => survivors.every((node) => node.members().length === 3), 5_000);
  });

  it("tells a forgotten member of its removal when it returns, and lets it rejoin", () => {
    const { simulation, survivors, dead } = startWithDeadMember(6 * DAY_MS);
    simulation.runUntil(() => survivors.every((node) => node.members().length === 3), 5_000);
    let forgottenEvents = 0;
    dead.on("forgotten", () => forgottenEvents++);

    dead.start();
    simulation.runUntil(() => haveConverged([...survivors, dead]), 10_000);

    expect(forgottenEvents).to.equal(1);
  });

  it("tells a member of its removal if it was running behind a network partition", () => {
    const { simulation, nodes } = startCluster(3);
    const [remover, , isolated] = nodes;
    let forgottenEvents = 0;
    isolated.on("forgotten", () => forgottenEvents++);
    simulation.isolate([isolated]);
    simulation.runUntil(() => namesInState(remover, "dead").includes("n2"), 60_000);
    remover.forget(isolated.id);

    simulation.heal();
    simulation.runUntil(() => haveConverged(nodes), 30_000);

    expect(forgottenEvents).to.equal(1);
  });

  it("forgets no member on the minority side of a network partition", () => {
    const { simulation, nodes } = startCluster(4);
    const [isolated, ...majority] = nodes;
    simulation.isolate([isolated]);
    simulation.runUntil(() => namesInState(isolated, "dead").length === 3, 60_000);

    const restarted = restartAfter(isolated, { simulation, extraUptimeMs: 7 * DAY_MS });
    simulation.isolate([restarted]);
    simulation.run(5_000);
    expect(namesInState(restarted, "dead")).to.deep.equal(["n1", "n2", "n3"]);

    simulation.heal();
    simulation.runUntil(() => haveConverged([restarted, ...majority]), 10_000);
  });

  it("drops a suspicion of a member that another node has forgotten meanwhile", () => {
    const { simulation, nodes } = startCluster(3);
    const [remover, suspecter, dead] = nodes;
    dead.kill();
    simulation.runUntil(() => namesInState(suspecter, "suspect").length === 1, 30_000);

    simulation.isolate([suspecter]);
    simulation.runUntil(() => namesInState(remover, "dead").includes("n2"), 30_000);
    remover.forget(dead.id);
    simulation.run(500);
    simulation.heal();
    simulation.runUntil(() => haveConverged([remover, suspecter]), 10_000);

    dead.start();
    simulation.runUntil(() => haveConverged(nodes), 10_000);
  });
});

describe("Reaping without a majority", () => {
  const names = Array.from({ length: 300 }, (_, index) => String(index).padStart(3, "0"));

  /** Returns the members that a lone node keeps of 300 that died in the order of their names. */
  function keptNames({ ephemeral, deadForMs }: { ephemeral: boolean; deadForMs: number }) {
    const members = names.map((name, index) => ({
      update: memberUpdate({
        id: name.padStart(32, "0"),
        name,
        ephemeral,
        state: MemberState.dead,
      }),
      stateChangedAtMs: index,
    }));
    const savedMembership = {
      ...savedMembershipOf([]),
      members: members.toReversed(),
      uptimeMs: deadForMs,
    };

    const simulation = createSimulation();
    const node = simulation.add({ ephemeral, savedMembership });
    simulation.run(5_000);
    return namesInState(node, "dead");
  }

  it("keeps only the 256 ephemeral members that died last", () => {
    expect(keptNames({ ephemeral: true, deadForMs: DAY_MS })).to.deep.equal(names.slice(-256));
  });

  it("keeps every ephemeral member for an hour", () => {
    expect(keptNames({ ephemeral: true, deadForMs: 3_500_000 })).to.deep.equal(names);
  });

  it("keeps every persistent member", () => {
    expect(keptNames({ ephemeral: false, deadForMs: 7 * DAY_MS })).to.deep.equal(names);
  });
});

describe("Replacement by name", () => {
  it("replaces a stopped member with a new node of the same name", () => {
    const { simulation, nodes } = startCluster(3);
    const [first, second, predecessor] = nodes;
    predecessor.stop();
    simulation.run(1_000);

    const replacement = simulation.add({ name: "n2", seeds: [first.address] });

    simulation.runUntil(() => haveConverged([first, second, replacement]), 30_000);
  });

  it("replaces a dead member even if the new node has restarted in between", () => {
    const { simulation, nodes } = startCluster(3);
    const [first, second, predecessor] = nodes;

    // With two members dead there is no majority, which delays the replacement until the restart.
    second.kill();
    predecessor.kill();
    simulation.runUntil(() => namesInState(first, "dead").length === 2, 60_000);
    const replacement = simulation.add({ name: "n2", seeds: [first.address] });
    simulation.runUntil(() => namesInState(replacement, "dead").length === 2, 30_000);

    replacement.kill();
    replacement.start();
    second.start();

    simulation.runUntil(() => haveConverged([first, second, replacement]), 30_000);
  });
});
