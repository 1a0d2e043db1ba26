import { MemberState, type MemberUpdate } from "@dnd/protocol";
import { createSimulation, type SimulatedNode, type Simulation } from "../simulation/mod.ts";
import type { SavedMembership } from "./saved_membership.ts";

/** Returns a valid update about an alive member, with the given fields replaced. */
export function memberUpdate(fields: Partial<MemberUpdate> = {}): MemberUpdate {
  return {
    id: "a".repeat(32),
    generation: 0,
    incarnation: 1,
    startedAtUs: 1,
    state: MemberState.alive,
    address: "127.0.0.1:5000",
    name: "",
    metadata: "",
    ephemeral: false,
    stalled: false,
    suspectedBy: [],
    ...fields,
  };
}

/** Returns the saved membership of a node that knows these members. */
export function savedMembershipOf(updates: readonly MemberUpdate[]): SavedMembership {
  return {
    uptimeMs: 0,
    generation: 0,
    incarnation: 0,
    clusterId: "0".repeat(16),
    members: updates.map((update) => ({ update, stateChangedAtMs: 0 })),
    seeds: [],
    memberSeeds: [],
    ownAddresses: [],
  };
}

/** The nodes of a cluster, typed so that tests can destructure the first few without checks. */
type Nodes = [SimulatedNode, SimulatedNode, SimulatedNode, SimulatedNode, ...SimulatedNode[]];

/** Starts nodes named n0, n1, ... with n0 as their seed, and waits for them to converge. */
export function startCluster(
  size: number,
  randomSeed = 1,
): { simulation: Simulation; nodes: Nodes } {
  const simulation = createSimulation({ seed: randomSeed });
  const first = simulation.add({ name: "n0" });
  for (let index = 1; index < size; index++) {
    simulation.add({ name: `n${index}`, seeds: [first.address] });
  }

  simulation.runUntil(() => haveConverged(simulation.nodes), 30_000);
  return { simulation, nodes: [...simulation.nodes] as Nodes };
}

/** Adds a node as the server does: it has a cluster only if it has no seeds, and accepts offers. */
export function addServerNode(
  simulation: Simulation,
  { seeds = [], start = true }: { seeds?: readonly string[]; start?: boolean } = {},
): SimulatedNode {
  const clusterId = seeds.length > 0 ? null : String(simulation.nodes.length).padStart(16, "f");
  const node = simulation.add({ seeds, start, clusterId });
  node.on("offer", (offer) => node.setClusterId(offer.clusterId, offer.member));
  return node;
}

/** Returns the sorted names of the members that the observer sees in this state. */
export function namesInState(observer: SimulatedNode, state: string): string[] {
  const members = observer.members().filter((member) => member.state === state);
  return members.map(({ name }) => name).sort();
}

/** Whether each node's members are exactly these nodes, alive and at their current addresses. */
export function haveConverged(nodes: readonly SimulatedNode[]): boolean {
  const expected = nodes.map(({ id, address }) => `${id} ${address} alive`).sort();

  return nodes.every((node) => {
    const actual = node.members().map(({ id, address, state }) => `${id} ${address} ${state}`);
    return actual.sort().join() === expected.join();
  });
}

/** A `change` event: the node named `observer` saw the node named `member` in this state. */
export interface ObservedChange {
  readonly observer: string | undefined;
  readonly member: string;
  readonly state: string;
}

/** Returns an array that collects the `change` events of all these nodes from now on. */
export function recordChanges(nodes: readonly SimulatedNode[]): ObservedChange[] {
  const changes: ObservedChange[] = [];
  for (const node of nodes) {
    const observer = node.members().find(({ self }) => self)?.name;
    node.on("change", ({ name, state }) => changes.push({ observer, member: name, state }));
  }

  return changes;
}
