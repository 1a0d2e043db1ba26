// Whether a copy survives the loss of a disk. This reads only what the nodes have saved, so the
// copy may be on a node that is down, cut off, or in the middle of a transfer.
import { decode, isInternalKey, PARTITION_COUNT, partitionOf } from "@dnd/protocol";
import { verifyChecksum } from "@dnd/store/replica";
import type { SimulatedNode } from "../cluster/node.ts";
import { isWrittenPlainly } from "./workload.ts";

const ALL_PARTITIONS = Array.from({ length: PARTITION_COUNT }, (_, partition) => partition);

/**
 * Whether other in-sync members have each partition of a node, and each entry that a quorum may
 * have acknowledged. Its plain writes and its votes need no copy.
 */
export function isRedundant(victim: SimulatedNode, nodes: readonly SimulatedNode[]): boolean {
  const survivors = nodes
    .filter((node) => node !== victim && !isReplaced(node, nodes))
    .map((node) => ({ disk: node.disk, partitions: inSyncPartitionsOf(node) }));
  const replicasOf = (partition: number) =>
    survivors.filter(({ partitions }) => partitions.has(partition));
  const hasCopy = (key: string) =>
    replicasOf(partitionOf(key)).some(({ disk }) => disk.has(key, victim.disk.versionOf(key)));

  const quorumKeys = victim.disk.keys.filter(
    (key) => !isInternalKey(key) && !isWrittenPlainly(key),
  );
  const hasAllPartitions = ALL_PARTITIONS.every((partition) => replicasOf(partition).length > 0);
  return hasAllPartitions && quorumKeys.every(hasCopy);
}

/** Whether any member has removed a node, which may not have heard of that yet. */
function isReplaced({ id, members }: SimulatedNode, nodes: readonly SimulatedNode[]): boolean {
  return nodes
    .map((node) => node.members.recordOf(id))
    .some(
      ({ isRemoved, generation }) => isRemoved && generation >= members.recordOf(id).generation,
    );
}

function inSyncPartitionsOf(node: SimulatedNode): Set<number> {
  const payload = verifyChecksum(Buffer.from(node.savedPlacement ?? [])) ?? new Uint8Array();
  const { snapshot: savedPlacement } = decode("SealedSnapshot", payload);
  const { inSyncPartitions } = decode("PlacementSnapshot", savedPlacement);
  const isInSync = (partition: number) =>
    ((inSyncPartitions[partition >> 3] ?? 0) & (1 << (partition & 7))) !== 0;
  return new Set(ALL_PARTITIONS.filter(isInSync));
}
