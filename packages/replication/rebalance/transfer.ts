// When a partition may be transferred to or from this node.
//
// Quorums depend on these rules. Any two majorities of a partition's replicas have a member in
// common. A new replica that has synced with a majority therefore has every write that a quorum has
// acknowledged, and an old replica that has synced with a majority takes no such write away.
import { mayHaveData } from "../anti_entropy/digests.ts";
import type { SyncResult } from "../anti_entropy/sync.ts";
import type { NodeContext } from "../context.ts";
import type { Placement } from "../placement/placement.ts";

/** The bootstrap or handoff of one partition, during one round of anti-entropy. */
export interface PartitionTransfer {
  readonly partition: number;
  /** The local digest when the round began, unless the digests were unavailable. */
  readonly digest: bigint | undefined;
  /** The preference list when the round began. */
  readonly preferenceList: readonly string[];
  /** The peers that this node had to sync with when the round began. */
  readonly partners: ReadonlySet<string>;
  /** The partners that are in sync and were reconciled with this node in this round. */
  readonly synced: Set<string>;
  /** The synced partners that lack some of this node's values, because their disks are full. */
  readonly full: Set<string>;
  /** The partners that were about to release their own copy. */
  readonly draining: Set<string>;
  /** The partners that reported that they are not in sync. A silent partner may still be. */
  readonly notInSync: Set<string>;
  /**
   * The partners that are not in sync, and whose entries this node has all merged in this round.
   */
  readonly merged: Set<string>;
}

/** The transfers of one round, by partition. */
export type Transfers = ReadonlyMap<number, PartitionTransfer>;

/**
 * Whether a partition needs a bootstrap, because this node should replicate it and is not in sync,
 * or a handoff, because this node should not and has a registration or data for it.
 */
export function needsTransfer({ map, placement }: NodeContext, partition: number): boolean {
  if (placement.replicationFactor === undefined) {
    return false;
  }
  if (placement.shouldReplicate(partition)) {
    return !placement.states.isInSync(partition);
  }

  return mayHaveData(map, partition) || placement.states.stateOf(partition) !== "absent";
}

export function beginTransfer(
  { map, placement }: NodeContext,
  partition: number,
): PartitionTransfer {
  return {
    partition,
    digest: map.digests?.partitions[partition],
    preferenceList: placement.preferenceList(partition),
    partners: partnersOf(placement, partition),
    synced: new Set(),
    full: new Set(),
    draining: new Set(),
    notInSync: new Set(),
    merged: new Set(),
  };
}

/**
 * Records in the transfers what the anti-entropy sessions of a round have established. Nothing may
 * be awaited between this and the transitions that rely on it.
 *
 * @param epoch the current epoch of the local store
 */
export function recordSessions(
  transfers: Transfers,
  sessions: ReadonlyMap<string, SyncResult>,
  epoch: number,
): void {
  for (const [peerId, session] of sessions) {
    if (session.epoch !== epoch) {
      continue;
    }

    const { identical, reconciled, refused, merged, peerInSync, peerDraining } = session;
    for (const partition of [...identical, ...reconciled]) {
      transfers.get(partition)?.synced.add(peerId);
    }
    for (const partition of refused) {
      transfers.get(partition)?.full.add(peerId);
    }
    for (const partition of peerDraining) {
      transfers.get(partition)?.draining.add(peerId);
    }
    for (const partition of merged) {
      transfers.get(partition)?.merged.add(peerId);
    }

    for (const [partition, { partners, notInSync }] of transfers) {
      if (partners.has(peerId) && !peerInSync.has(partition)) {
        notInSync.add(peerId);
      }
    }
  }
}

/** Whether this node has synced with a majority of the peers that may be in sync. */
export function hasSyncedWithMajority(placement: Placement, transfer: PartitionTransfer): boolean {
  // The partners are computed again, because replicas may have been added during the round.
  const partners = [...partnersOf(placement, transfer.partition)];
  const possiblyInSync = partners.filter((id) => !transfer.notInSync.has(id));
  return transfer.synced.size > possiblyInSync.length / 2;
}

/**
 * Whether this node may become the first in-sync replica of a partition that has none, as in a new
 * cluster or after all replicas have lost data. That falls to the first live member of the
 * preference list. A majority of the members must be alive, or each side of a network partition
 * would start its own copy.
 */
export function canInitialize(placement: Placement, transfer: PartitionTransfer): boolean {
  const { self, peers, livePeers } = placement;
  const partners = [...partnersOf(placement, transfer.partition)];
  const hasNoInSyncReplica = partners.every((id) => transfer.notInSync.has(id));
  const isMajorityAlive = livePeers.length >= peers.length / 2;

  const isAlive = (id: string) => id === self.id || livePeers.some((peer) => peer.id === id);
  const isFirstLiveMember = transfer.preferenceList.find(isAlive) === self.id;

  return hasNoInSyncReplica && isMajorityAlive && isFirstLiveMember;
}

/**
 * Whether this node has the entries of every other replica. If all of them have lost data, each may
 * have the only copy of some writes, and the first in-sync replica must lack none of those.
 */
export function hasMergedSurvivors(placement: Placement, transfer: PartitionTransfer): boolean {
  return [...partnersOf(placement, transfer.partition)].every((id) => transfer.merged.has(id));
}

/**
 * Whether this node may release a partition that is not assigned to it. It must have synced with a
 * majority of the in-sync replicas, a majority of the assigned members, and every live one of them.
 */
export function canRelease(placement: Placement, transfer: PartitionTransfer): boolean {
  const delivered = withoutFullPartners(transfer);
  const { preferenceList } = delivered;
  const hasCopy = (id: string) => keepsCopy(delivered, id);
  const isLive = (id: string) => placement.findPeer(id)?.isAlive === true;

  const reachedMostAssigned = preferenceList.filter(hasCopy).length > preferenceList.length / 2;
  const reachedAllLiveAssigned = preferenceList.every((id) => hasCopy(id) || !isLive(id));

  return (
    reachedMostAssigned && reachedAllLiveAssigned && hasSyncedWithMajority(placement, delivered)
  );
}

/**
 * Whether a partner has this node's writes, and is not about to delete them. If two replicas are
 * decommissioned before gossip tells either about the other, each considers the other assigned, and
 * would delete its copy in reliance on the other's. A draining partner therefore does not count:
 * whichever of the two drains later finds the other draining, and keeps its copy.
 */
export function keepsCopy({ synced, draining }: PartitionTransfer, id: string): boolean {
  return synced.has(id) && !draining.has(id);
}

/**
 * Removes the partners with full disks from `synced`. This node can bootstrap from them, but they
 * have refused some of its values, so it must not release its copy in reliance on theirs.
 */
export function withoutFullPartners(transfer: PartitionTransfer): PartitionTransfer {
  const synced = new Set([...transfer.synced].filter((id) => !transfer.full.has(id)));
  return { ...transfer, synced };
}

/** The peers that accept writes for a partition and, for a handoff, those it is assigned to. */
function partnersOf(placement: Placement, partition: number): Set<string> {
  const assignees = placement.isAssigned(partition) ? [] : placement.preferenceList(partition);
  const partners = new Set([...placement.routingTable.replicasOf(partition), ...assignees]);
  partners.delete(placement.self.id);
  return partners;
}
