// The map that tells a Redis Cluster client where to send each key
// (https://redis.io/docs/latest/operate/oss_and_stack/reference/cluster-spec/).
//
// In Redis, only the master of a slot can serve it, so the nodes have to agree on the map. Here any
// node serves any key, and the "master" is merely the best coordinator that this node knows of.
// Each node computes its own map, and a wrong one costs only time.
import { PARTITION_COUNT, SLOT_COUNT } from "@dnd/api";

const SLOTS_PER_PARTITION = SLOT_COUNT / PARTITION_COUNT;

/** A node with a port for Redis Cluster clients. */
export interface ClusterNode {
  /** Up to 40 hexadecimal digits. */
  id: string;
  /** A host name, or an IP address without brackets. */
  host: string;
  port: number;
  /** Whether it is silent or about to leave the map, and so gets no partitions. Default: false. */
  isDraining?: boolean;
  /**
   * False while a failure is suspected, which stops the redirects to it. A node that suspects
   * itself hands out no map. Default: true.
   */
  seemsAlive?(): boolean;
  /** Whether it is a replica of a partition, and in sync. */
  isReplicaOf(partition: number): boolean;
  /** Its rendezvous score for a partition. Every node must compute the same number. */
  scoreFor(partition: number): number;
}

/** Consecutive slots with the same master. Both ends are included. */
export interface SlotRange {
  first: number;
  last: number;
  master: ClusterNode;
}

/** One node's view of the masters. */
export interface SlotMap {
  self: ClusterNode;
  /** The nodes that have at least one slot. */
  nodes: readonly ClusterNode[];
  /** The master of each partition. */
  masters: readonly ClusterNode[];
  /** All slots, in ascending order. */
  ranges: readonly SlotRange[];
}

/**
 * Gives each partition of 16 slots to its replica with the highest score. If no replica is
 * available, another node stands in.
 *
 * @param available the nodes that clients should use, which need not include `self`. If there are
 *   none, `self` gets all slots.
 * @example
 * ```ts
 * import { buildSlotMap } from "@dnd/resp";
 *
 * const self = { id: "a", host: "db1", port: 7000, isReplicaOf: () => true, scoreFor: () => 1 };
 * console.log(buildSlotMap(self, [self]).ranges[0]?.last); // 16383
 * ```
 */
export function buildSlotMap(self: ClusterNode, available: readonly ClusterNode[]): SlotMap {
  const nodes = available.length > 0 ? available : [self];
  const staying = prefer(nodes, ({ isDraining }) => isDraining !== true);
  const masters = Array.from({ length: PARTITION_COUNT }, (_, partition) =>
    prefer(staying, (node) => node.isReplicaOf(partition)).reduce((best, node) =>
      node.scoreFor(partition) > best.scoreFor(partition) ? node : best,
    ),
  );

  // As soon as a node has no slot, node-redis destroys its connection and fails the commands on it.
  // A node without partitions therefore keeps a single slot, which lets that connection fall idle.
  const idle = nodes.filter((node) => !masters.includes(node));
  const slots = masters.flatMap((master) => Array<ClusterNode>(SLOTS_PER_PARTITION).fill(master));
  slots.splice(SLOT_COUNT - idle.length, idle.length, ...idle);

  return { self, nodes, masters, ranges: toRanges(slots) };
}

/**
 * Whether a node has left the map or has lost all its partitions, so that clients should reload it.
 *
 * @example
 * ```ts
 * import { buildSlotMap, hasLostMaster } from "@dnd/resp";
 *
 * const a = { id: "a", host: "db1", port: 7000, isReplicaOf: () => true, scoreFor: () => 1 };
 * const b = { ...a, id: "b", host: "db2" };
 * console.log(hasLostMaster(buildSlotMap(a, [a, b]), buildSlotMap(a, [a]))); // true
 * ```
 */
export function hasLostMaster(previous: SlotMap, next: SlotMap): boolean {
  return (["nodes", "masters"] as const).some((list) => {
    const remaining = new Set(next[list].map(endpointOf));
    return previous[list].some((node) => !remaining.has(endpointOf(node)));
  });
}

export function partitionOfSlot(slot: number): number {
  return Math.floor(slot / SLOTS_PER_PARTITION);
}

/** Redis writes an IPv6 address without brackets, and clients split at the last colon. */
export function endpointOf({ host, port }: ClusterNode): string {
  return `${host}:${port}`;
}

/** Returns the nodes that meet a condition, or all of them if none does. */
function prefer(
  nodes: readonly ClusterNode[],
  isPreferred: (node: ClusterNode) => boolean,
): readonly ClusterNode[] {
  const preferred = nodes.filter(isPreferred);
  return preferred.length > 0 ? preferred : nodes;
}

function toRanges(masterBySlot: readonly ClusterNode[]): SlotRange[] {
  const ranges: SlotRange[] = [];
  masterBySlot.forEach((master, slot) => {
    const current = ranges.at(-1);
    if (current?.master === master) {
      current.last = slot;
    } else {
      ranges.push({ first: slot, last: slot, master });
    }
  });
  return ranges;
}
