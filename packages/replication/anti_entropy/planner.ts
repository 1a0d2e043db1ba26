// Decides which peers an anti-entropy cycle syncs with, and which partitions it repairs. These are
// pure functions: scheduler.ts gathers the facts and runs the repair sessions.
//
// Routine anti-entropy takes turns among the peers whose last heartbeat has shown a difference, one
// per cycle. A lagging partition is synced with all its replicas in every cycle, and one that is
// being transferred with the partners that the cycle's plan names.
import { type Agreement, isDue, type PeerState, type RepairHistory } from "./peer_state.ts";
import type { PartitionPlan } from "./session.ts";

/**
 * How long routine repairs may leave out tombstones and registers, which is longer than a purge
 * takes. Without a limit, the sweeps of two replicas could follow each other without a gap, and the
 * purge horizon would never advance.
 */
export const MAX_SWEEP_DEFERRAL_MS: number = 30 * 60_000;

/** The sessions that the transfer of one partition needs in a cycle. */
export interface TransferSessions {
  /** The ids of the peers. */
  readonly syncWith: ReadonlySet<string>;
  /** Whether no replica is in sync, so that the partition is pulled from bootstrapping ones too. */
  readonly mergesSurvivors: boolean;
  /** Whether even routine sessions skip the partition, because a bulk copy is fetching it. */
  readonly awaitsCopy: boolean;
}

/** One partition and one peer, at the start of a cycle. */
export interface ComparisonFacts {
  transfer: TransferSessions | undefined;
  isLagging: boolean;
  /** Whether the peer is registered for the partition, and this node accepts writes to it. */
  isShared: boolean;
  /** Whether it is the peer's turn for a routine session. */
  isRoutine: boolean;
}

/** One partition and one peer, at the start of their session. */
export interface RepairFacts {
  transfer: TransferSessions | undefined;
  isLagging: boolean;
  /** Whether this node should replicate the partition, and has the disk space. */
  canPull: boolean;
  /** Whether the cycle is reserved for other partitions, which refuse writes until it ends. */
  isPostponed: boolean;
  areAllReplicasLive: boolean;
  agreement: Agreement;
  history: RepairHistory;
}

/** Of the peers that are due for a routine session, returns the one synced least recently. */
export function chooseRoutinePeer(
  peers: readonly { id: string; state: PeerState }[],
  sharesPartitions: (peerId: string) => boolean,
  now: number,
): string | undefined {
  return peers
    .filter(({ state }) => state.agreement !== "settled" && state.routineDueAt <= now)
    .filter(({ id }) => sharesPartitions(id))
    .sort((a, b) => a.state.lastStartedAt - b.state.lastStartedAt)[0]?.id;
}

/** Whether the cycle compares a partition with a peer. */
export function shouldCompare(peerId: string, facts: ComparisonFacts): boolean {
  const { transfer, isLagging, isShared, isRoutine } = facts;
  if (transfer === undefined) {
    return isShared && (isRoutine || isLagging);
  }
  return transfer.syncWith.has(peerId) || (isShared && isRoutine && !transfer.awaitsCopy);
}

/** Decides what a session does if the two replicas of a partition differ. */
export function planRepair(facts: RepairFacts, now: number): PartitionPlan {
  const { transfer, canPull, isPostponed, history } = facts;
  const pullMode = transfer?.mergesSurvivors === true ? "merge" : "exchange";
  return {
    mode: canPull ? pullMode : "push",
    isRepairDue: !isPostponed && (isUrgent(facts) || isDue(history, now)),
    wasUnreadable: history.wasUnreadable === true,
    yieldsToSweep: transfer === undefined && mayYieldToSweep(facts, now),
  };
}

/** Whether a mismatch is repaired at once, without waiting for a second one or for a backoff. */
function isUrgent({ agreement, transfer, isLagging, canPull, history }: RepairFacts): boolean {
  // Repair at once in the first session. One node has just come up, and probably lacks writes.
  if (agreement === "never-synced") {
    return true;
  }
  if (transfer === undefined) {
    return isLagging && canPull;
  }

  // Treat a handoff that the peer's full disk has refused as routine. Otherwise such handoffs would
  // take up the cycle's limit of partitions, and starve the transfers that can finish.
  const isRefusedHandoff = !canPull && history.wasRefused === true;
  return !isRefusedHandoff;
}

function mayYieldToSweep(facts: RepairFacts, now: number): boolean {
  // Repair tombstones too while a replica is down. That replica may have a value whose tombstone
  // only the peer has, and the value would return if an operator then stopped the peer.
  if (!facts.areAllReplicasLive) {
    return false;
  }

  const { yieldingSince = now } = facts.history;
  return isUrgent(facts) || now - yieldingSince < MAX_SWEEP_DEFERRAL_MS;
}
