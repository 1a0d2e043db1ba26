// When a partition may be transferred to or from this node, as a pure function of what one cycle
// has shown. attempt.ts collects that, and rebalancer.ts acts on the decision.
//
// Quorums depend on these rules. Any two majorities of a partition's replicas have a member in
// common. A new replica that has synced with a majority therefore has every write that a quorum has
// acknowledged, and an old replica that has synced with a majority takes no such write away.

export type PartnerState =
  /** Silent, or not reconciled in this cycle. It may be in sync. */
  | "unknown"
  /** In sync, and reconciled with this node. */
  | "synced"
  /**
   * Synced, but about to release its own replica. If two replicas are decommissioned before gossip
   * tells either about the other, each considers the other assigned. Whichever drains later finds
   * the other in this state, and keeps its replica.
   */
  | "draining"
  /** Synced, except that its full disk has refused some of this node's values. */
  | "full"
  /** It has reported that it is not in sync. */
  | "out-of-sync"
  /** Out of sync, and this node has all its entries. */
  | "merged";

/** What is known of the bootstrap or handoff of one partition. Members are named by their ids. */
export interface Transfer {
  selfId: string;
  /** All other members of the cluster. */
  peers: readonly { id: string; isAlive: boolean }[];
  /** The members that the partition is assigned to, in order of preference. */
  assigned: readonly string[];
  /** The peers that accept writes for the partition and, for a handoff, the assigned ones. */
  partners: ReadonlyMap<string, PartnerState>;
  /** Whether discovery is over and every live peer has responded, so no replica is unknown. */
  hasHeardFromAllPeers: boolean;
  /** Whether the partition is draining, and if so, whether its digest is provably unchanged. */
  drain: "none" | "intact" | "spoiled";
}

export type TransferDecision =
  | "wait"
  | "finish-bootstrap"
  /** No replica is in sync. This node will be the first, once it has the entries of all others. */
  | "merge-survivors"
  | "initialize"
  /** Refuse writes and sync once more. A handoff ends only after a cycle without a write. */
  | "drain"
  | "release"
  | "start-over";

const HANDOFF_DECISIONS = { none: "drain", intact: "release", spoiled: "start-over" } as const;

/** The longest wait for a turn to drain. Another replica collects and drains a batch sooner. */
export const MAX_DRAIN_DEFERRAL_MS = 15_000;

export function decideTransfer(transfer: Transfer): TransferDecision {
  const { selfId, assigned, partners, hasHeardFromAllPeers, drain } = transfer;
  if (!assigned.includes(selfId)) {
    return canRelease(transfer) ? HANDOFF_DECISIONS[drain] : "wait";
  }
  if (!isFirstReplica(transfer)) {
    return isMajority(transfer, ["synced", "draining", "full"]) ? "finish-bootstrap" : "wait";
  }

  // Initialize the partition only after merging the entries of every partner. If all replicas have
  // lost data, each may be the only one with some writes. Without partners the condition holds at
  // once, so a sole replica needs neither a repair session nor digests.
  const hasMergedSurvivors = count(transfer, ["merged"]) === partners.size;
  return hasHeardFromAllPeers && hasMergedSurvivors ? "initialize" : "merge-survivors";
}

/**
 * Whether a replica that could drain should let other outgoing replicas finish first. A draining
 * replica refuses writes, but counts in the size of a quorum. When a partition moves to another
 * group, a quorum is four of six, so writes would wait if all three drained together. They take
 * turns in the order of their ids, as many at a time as a quorum can spare.
 *
 * Only latency depends on this. A replica therefore waits for no partner that is silent or full,
 * and for the others only briefly: they may be stuck, or consider themselves assigned.
 *
 * @param deferredMs the time since this replica could first have drained
 */
export function shouldDeferDrain(transfer: Transfer, deferredMs: number): boolean {
  const { selfId, assigned, partners } = transfer;
  // With a single assigned member, taking turns cannot help: when the last outgoing replica drains,
  // only one of two replicas accepts writes, which is no majority.
  if (assigned.length === 1 || deferredMs >= MAX_DRAIN_DEFERRAL_MS) {
    return false;
  }

  const predecessors = [...partners].filter(
    ([id, state]) =>
      state === "draining" || (state === "synced" && id < selfId && !assigned.includes(id)),
  );
  const writableCount = count(transfer, ["synced", "draining"]) - predecessors.length;
  const replicaCount = countPossiblyInSync(transfer) + 1;
  return predecessors.length > 0 && writableCount <= replicaCount / 2;
}

/**
 * Whether a stopping node may give up a replica that is already in sync. Enough other replicas must
 * remain, and a majority of them must have its writes. In addition, one replica must be sure to
 * stay, because the previous replicas may be releasing the partition at this moment: either an
 * assigned member keeps a replica, or one is down, so that a previous replica postpones its
 * handoff.
 *
 * @param latePartnerCount those that registered during the push, and are probably bootstrapping
 */
export function canUndoBootstrap(transfer: Transfer, latePartnerCount = 0): boolean {
  const { peers, assigned, partners } = transfer;
  const hasEnoughReplicas = countPossiblyInSync(transfer) - latePartnerCount >= assigned.length;
  const isDown = (id: string) => peers.some((peer) => peer.id === id && !peer.isAlive);
  const hasPermanentReplica = assigned.some((id) => partners.get(id) === "synced" || isDown(id));
  return hasEnoughReplicas && hasPermanentReplica && hasDeliveredToMajority(transfer);
}

/**
 * Whether this node may become the first in-sync replica of a partition that has none, because all
 * replicas have lost data or were removed. That falls to the first live member of the
 * preference list. A majority of the members must be alive, or each side of a network partition
 * would start its own copy.
 */
function isFirstReplica(transfer: Transfer): boolean {
  const { selfId, peers, assigned } = transfer;
  const hasNoInSyncReplica = countPossiblyInSync(transfer) === 0;
  const isMajorityAlive = peers.filter(({ isAlive }) => isAlive).length >= peers.length / 2;
  const isFirstLiveMember = assigned.find((id) => isLive(transfer, id)) === selfId;
  return hasNoInSyncReplica && isMajorityAlive && isFirstLiveMember;
}

/**
 * Whether this node may release a partition that is not assigned to it. It must have synced with a
 * majority of the in-sync replicas, a majority of the assigned members, and every live one of them.
 */
function canRelease(transfer: Transfer): boolean {
  const { assigned, partners } = transfer;
  const keepsCopy = (id: string) => partners.get(id) === "synced";
  const reachedMostAssigned = assigned.filter(keepsCopy).length > assigned.length / 2;
  const reachedAllLiveAssigned = assigned.every((id) => keepsCopy(id) || !isLive(transfer, id));
  return reachedMostAssigned && reachedAllLiveAssigned && hasDeliveredToMajority(transfer);
}

function hasDeliveredToMajority(transfer: Transfer): boolean {
  return isMajority(transfer, ["synced", "draining"]);
}

/** Whether the partners in these states are a majority of those that may be in sync. */
function isMajority(transfer: Transfer, states: PartnerState[]): boolean {
  return count(transfer, states) > countPossiblyInSync(transfer) / 2;
}

function countPossiblyInSync(transfer: Transfer): number {
  return transfer.partners.size - count(transfer, ["out-of-sync", "merged"]);
}

/** Counts the partners in these states. */
export function count({ partners }: Transfer, states: PartnerState[]): number {
  return [...partners.values()].filter((state) => states.includes(state)).length;
}

function isLive({ selfId, peers }: Transfer, id: string): boolean {
  return id === selfId || peers.some((peer) => peer.id === id && peer.isAlive);
}
