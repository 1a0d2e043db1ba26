// Whether a member that is down can be removed without losing a partition.
//
// Only live replicas count as remaining. If members that are down counted too, two
// coordinators could each remove one of the last two replicas while relying on the other, and
// preventing that would take consensus. A live member cannot be forgotten, so this check gives the
// same result whatever the order of the removals and whichever nodes coordinate them.
import type { NodeContext } from "../context.ts";
import { RPC_TIMEOUT_MS } from "../link/link.ts";
import { fetchReliablePartitions } from "../peers/peer_status.ts";
import { ALL_PARTITIONS } from "../placement/partition_set.ts";

/** Returns the partitions of a member for which no other node confirms that it is in sync. */
export async function partitionsAtRisk(context: NodeContext, memberId: string): Promise<number[]> {
  const { map, placement } = context;
  const remainingPeers = placement.livePeers.filter(({ id }) => id !== memberId);
  const peersInSync = await Promise.all(
    remainingPeers.map((peer) => fetchReliablePartitions(context, peer, RPC_TIMEOUT_MS)),
  );
  const isWritable = !map.writer.isStalled && (await map.disk.availableBytes()) > 0;
  const inSyncSets = isWritable ? [placement.states.inSync, ...peersInSync] : peersInSync;
  const registered = placement.routingTable.partitionsOf(memberId);

  return ALL_PARTITIONS.filter((partition) => {
    // Also count the member's assignment, because its registration may not have reached this node.
    const isReplica =
      registered.has(partition) || placement.preferenceList(partition).includes(memberId);
    return isReplica && !inSyncSets.some((inSync) => inSync.has(partition));
  });
}
