// The clusters that the scaling benchmark compares, and how clients spread over their nodes.

/** The default replication factor, so that each partition belongs to exactly one group. */
export const GROUP_SIZE = 3;

/** Clusters of equal size that run at the same time. */
export interface Layout {
  clusterCount: number;
  size: number;
  /** Whether the nodes have replica groups. The clients route either way. */
  isGrouped: boolean;
}

/** Returns a grouped cluster of each size, the control, and the largest size without groups. */
export function layoutsOf(sizes: readonly number[]): Layout[] {
  const ascending = [...new Set(sizes)].sort((a, b) => a - b);
  const smallest = Math.min(...sizes);
  const largest = Math.max(...sizes);
  const control = { clusterCount: Math.floor(largest / smallest), size: smallest, isGrouped: true };

  return [
    ...ascending.map((size) => ({ clusterCount: 1, size, isGrouped: true })),
    ...(control.clusterCount > 1 ? [control] : []),
    { clusterCount: 1, size: largest, isGrouped: false },
  ];
}

export function nameOf({ clusterCount, size, isGrouped }: Layout): string {
  const nodes = clusterCount === 1 ? `${size} nodes` : `${clusterCount} × ${size} nodes`;
  return isGrouped ? nodes : `${nodes}, no groups`;
}

/** Consecutive nodes are in different groups, which {@linkcode planClients} relies on. */
export function groupOf(nodeIndex: number, size: number): string {
  return String(1 + (nodeIndex % (size / GROUP_SIZE)));
}

/**
 * With groups, makes each node a coordinator for exactly one client, which uses the first member of
 * each group in its order. The default orders are random, and even out only among many clients.
 * Without groups, each node is first in the order of one client, whose keys go to all nodes.
 */
export function planClients<T>(
  nodes: readonly T[],
  { isGrouped }: { isGrouped: boolean },
): { order: T[]; coordinators: T[] }[] {
  const nodesPerClient = isGrouped ? nodes.length / GROUP_SIZE : 1;
  return Array.from({ length: nodes.length / nodesPerClient }, (_, index) => {
    const home = index * nodesPerClient;
    const order = [...nodes.slice(home), ...nodes.slice(0, home)];
    return { order, coordinators: order.slice(0, nodesPerClient) };
  });
}
