import { isDiskError, type NodeContext } from "../context.ts";
import { fetchReliablePartitions } from "../diagnostics.ts";
import { ALL_PARTITIONS } from "../placement/partition_set.ts";
import { syncWithPeer, type SyncOptions } from "./sync.ts";

const PUSH_EVERYTHING: SyncOptions = {
  shouldCompare: () => true,
  shouldRepair: () => true,
  shouldPull: () => false,
};

/**
 * Empties a store that is corrupted beyond repair, so that the node bootstraps all its partitions
 * again. Does nothing unless the peers have every partition: corrupted data is better than none.
 */
export async function rebuildFromReplicas(
  context: NodeContext,
  { signal }: { signal?: AbortSignal } = {},
): Promise<void> {
  const { map, placement } = context;
  if (!(await peersHaveAllPartitions(context))) {
    return;
  }

  // This node may have the only copy of writes that it accepted during a network partition.
  for (const peer of placement.livePeers) {
    try {
      const { refused } = await syncWithPeer(context, peer, { ...PUSH_EVERYTHING, signal });
      if (refused.size > 0) {
        return;
      }
    } catch (error) {
      // The local store is corrupted, so a session may fail to read it. Those entries are lost
      // already, and must not prevent the rebuild.
      if (!isDiskError(error)) {
        throw error;
      }
    }
  }

  placement.transition("markOutOfSync", ALL_PARTITIONS);
  await placement.save();

  // Check again: another corrupted node may have relied on this one and emptied its own store.
  if (await peersHaveAllPartitions(context)) {
    await map.reset();
  }
}

async function peersHaveAllPartitions(context: NodeContext): Promise<boolean> {
  const inSyncSets = await Promise.all(
    context.placement.livePeers.map((peer) => fetchReliablePartitions(context, peer)),
  );
  return ALL_PARTITIONS.every((partition) => inSyncSets.some((inSync) => inSync.has(partition)));
}
