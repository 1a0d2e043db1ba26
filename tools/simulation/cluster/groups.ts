// The replica groups of an operator who makes every mistake. No guarantee may depend on them.
import { pick } from "../prng.ts";
import type { SimulatedNode } from "./node.ts";

/** Groups end up too large or incomplete. Some nodes have none, or name a member instead. */
export function randomGroup(): string | undefined {
  return pick(["a", "a", "b", "b", "c", "node0", undefined]);
}

/** Restarts nodes in a random group. The peers that cannot reach them keep their old labels. */
async function relabel(nodes: readonly SimulatedNode[]): Promise<void> {
  const group = randomGroup();
  for (const node of nodes) {
    if (node.isUp) {
      node.crash();
    }
    node.group = group;
    await node.start();
  }
}

/** The faults that strike a node's label, or all nodes that share it. */
export function groupFaults(
  node: SimulatedNode,
  nodes: readonly SimulatedNode[],
): (() => void | Promise<void>)[] {
  const members = nodes.filter(({ group }) => group === node.group);
  return [
    () => relabel([node]),
    () => relabel(members),
    () => members.filter(({ isUp }) => isUp).forEach((member) => member.crash()),
  ];
}
