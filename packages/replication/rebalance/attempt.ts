// One cycle's attempt at a transfer: what held when it began, and what its repair sessions have
// shown.
import type { PartitionOutcome } from "../anti_entropy/session.ts";
import { isSettled, type SyncResult } from "../anti_entropy/sync.ts";
import type { NodeContext } from "../context.ts";
import type { Placement } from "../placement/placement.ts";
import { mayHaveData } from "../replica/digests.ts";
import type { PartnerState, Transfer } from "./transfer.ts";

/** The state of a partition when a cycle began. */
export interface Attempt {
  readonly partition: number;
  /** The local digest, unless the digests were unavailable. */
  readonly digest: bigint | undefined;
  readonly assigned: readonly string[];
  readonly partnerIds: readonly string[];
}

/** The partners' states that a cycle's repair sessions have found, or are expected to find. */
export interface Evidence extends Pick<Transfer, "hasHeardFromAllPeers"> {
  stateOf: (partnerId: string, partition: number) => PartnerState;
}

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

  const hasData = mayHaveData(map, partition) && !placement.states.isPurging(partition);
  return hasData || placement.states.stateOf(partition) !== "absent";
}

export function beginAttempt({ map, placement }: NodeContext, partition: number): Attempt {
  return {
    partition,
    digest: map.digests?.partitions[partition],
    assigned: placement.preferenceList(partition),
    partnerIds: partnersOf(placement, partition),
  };
}

/**
 * Collects the input of `decideTransfer`. The caller must apply the decision without awaiting
 * anything, or a write could invalidate it.
 */
export function assess(
  { map, placement }: NodeContext,
  { partition, digest, assigned, partnerIds }: Attempt,
  { stateOf, hasHeardFromAllPeers }: Evidence,
): Transfer {
  // Compute the partners again, because replicas may have been added during the cycle.
  const partners = new Map<string, PartnerState>();
  for (const id of partnersOf(placement, partition)) {
    partners.set(id, partnerIds.includes(id) ? stateOf(id, partition) : "unknown");
  }

  const isUnchanged = digest !== undefined && digest === map.digests?.partitions[partition];
  const runningDrain = isUnchanged ? "intact" : "spoiled";
  const drain = placement.states.isDraining(partition) ? runningDrain : "none";
  const { self, peers } = placement;
  return { selfId: self.id, peers, assigned, partners, hasHeardFromAllPeers, drain };
}

/**
 * Derives the partners' states from repair sessions, by peer id. A session from an earlier epoch of
 * the store is ignored, because its comparison no longer holds.
 */
export function statesIn(
  { map }: NodeContext,
  sessions: ReadonlyMap<string, SyncResult>,
): Evidence["stateOf"] {
  return (partnerId, partition) => {
    const session = sessions.get(partnerId);
    const outcome = session?.outcomes[partition];
    return outcome === undefined || session?.epoch !== map.epoch ? "unknown" : stateAfter(outcome);
  };
}

function stateAfter(outcome: PartitionOutcome): PartnerState {
  if (!outcome.isPeerInSync) {
    return isSettled(outcome) ? "merged" : "out-of-sync";
  }
  if (!isSettled(outcome)) {
    return "unknown";
  }
  if (outcome.status === "refused") {
    return "full";
  }
  return outcome.isPeerDraining ? "draining" : "synced";
}

function partnersOf(placement: Placement, partition: number): string[] {
  const assignees = placement.isAssigned(partition) ? [] : placement.preferenceList(partition);
  const members = new Set([...placement.routingTable.replicasOf(partition), ...assignees]);
  return [...members].filter((id) => id !== placement.self.id);
}
