// Removing a running node (Dynamo, section 4.9). The node takes itself out of the assignment, and
// ordinary rebalancing then hands all its partitions off.
import { DndError } from "@dnd/api";
import { sleep } from "@dnd/async";
import type { NodeContext } from "../context.ts";
import type { Peer } from "../peer.ts";
import { fetchReliablePartitions } from "../peers/peer_status.ts";
import { preferenceList } from "../placement/consistent_hashing.ts";
import { ALL_PARTITIONS } from "../placement/partition_set.ts";

const POLL_INTERVAL_MS = 100;

/** The part of the maintenance loop that decommissioning uses. */
interface Progress {
  readonly pendingPartitions: number;
  wakeUp(): void;
}

/**
 * Estimates the handoff that decommissioning this node would cause.
 *
 * @returns for each live peer's id, the fraction of this node's data that it would receive
 */
export async function handoffShares(context: NodeContext): Promise<Map<string, number>> {
  const { placement } = context;
  const members = placement.peers.filter(({ isLeaving }) => isLeaving !== true);
  const replicationFactor = placement.replicationFactor ?? "all";
  const handoffs = placement.states.inSync.toArray().map((partition) => ({
    partition,
    targets: preferenceList(partition, { members, replicationFactor }),
  }));

  const shareOf = async (peer: Peer): Promise<[string, number]> => {
    const alreadyInSync = await fetchReliablePartitions(context, peer);
    const incoming = handoffs.filter(
      ({ partition, targets }) =>
        targets.some(({ id }) => id === peer.id) && !alreadyInSync.has(partition),
    );
    return [peer.id, incoming.length / Math.max(handoffs.length, 1)];
  };
  return new Map(await Promise.all(placement.livePeers.map(shareOf)));
}

/**
 * Hands off all partitions. Resolves when this node has no data left and accepts no more writes.
 *
 * @throws {DndError} `timeout` if the signal aborts; the node then stays in the cluster
 */
export async function decommission(
  context: NodeContext,
  progress: Progress,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { placement } = context;
  // Skip the handoff only if there is no other member. An empty peer list does not prove that: a
  // node that has joined, but not met a peer yet, may have sloppy writes to hand off.
  const hasNoCluster = !placement.hasJoined && placement.peers.length === 0;
  if (hasNoCluster || placement.isSoleMember) {
    return;
  }

  placement.setLeaving(true);
  progress.wakeUp();

  while (!(await tryFinalDrain(context, progress))) {
    if (signal?.aborted === true) {
      const reason = `${progress.pendingPartitions} partitions have not been handed off yet`;
      placement.setLeaving(false);
      progress.wakeUp();
      throw new DndError("timeout", `Cannot leave the cluster: ${reason}`, {
        outcome: "not-applied",
      });
    }
    await sleep(POLL_INTERVAL_MS);
  }
}

/**
 * If nothing is left to hand off, drains all partitions and returns true. Without the drain, this
 * node could still accept a sloppy write as a fallback, which would be lost when it leaves.
 */
async function tryFinalDrain(
  { map, placement }: NodeContext,
  progress: Progress,
): Promise<boolean> {
  const isEmpty = () => progress.pendingPartitions === 0;
  if (!isEmpty()) {
    return false;
  }

  placement.states.startDraining(ALL_PARTITIONS);
  // Flush and check again: a write accepted just before the drain may not be committed yet.
  await map.writer.flush();
  if (isEmpty()) {
    return true;
  }

  placement.states.stopDraining(ALL_PARTITIONS);
  return false;
}
