// Counting a quorum, as a pure function of the responses so far. quorum_call.ts collects them.
import type { ReplicaResponse } from "../../replica/replica.ts";

/** What is known of one request to the replicas of a partition. Members are named by their ids. */
export interface Tally {
  /** The members that accept writes for the partition, old and new. */
  registered: readonly string[];
  /** The members that the partition is assigned to. Each counts once it has bootstrapped. */
  assigned: readonly string[];
  responses: ReadonlyMap<string, ReplicaResponse>;
  /** The members for which it is pointless to wait. */
  failed: readonly string[];
  /**
   * Whether the request concerns one key, so that `isQuorumOfAll` applies. It does not apply to a
   * page, because a replica lists no keys of a partition for which it is out of sync.
   */
  isForOneKey: boolean;
}

/** A quorum is `lost` if it cannot form even when every member that has not failed responds. */
export function countQuorum(
  { registered, assigned, responses, failed, isForOneKey }: Tally,
  required: number,
): "won" | "lost" | "pending" {
  if (
    isQuorum(countReplicas(responses, registered), required) ||
    (isForOneKey && isQuorumOfAll(responses, registered, required))
  ) {
    return "won";
  }
  if (failed.length === 0) {
    return "pending";
  }

  // Give up if half of the replicas that may be in sync have failed. Waiting for a new replica
  // would not help, because its bootstrap has to sync with a majority of the same replicas.
  const possiblyInSync = registered.filter((id) => responses.get(id)?.isInSync !== false);
  const lost = possiblyInSync.filter((id) => failed.includes(id));
  const isMajorityLost = lost.length > 0 && lost.length >= possiblyInSync.length / 2;
  const remainingCount = new Set([...registered, ...assigned]).size - failed.length;
  return isMajorityLost || remainingCount < required ? "lost" : "pending";
}

export interface ReplicaCounts {
  /** The replicas that have responded that they are in sync. */
  inSync: number;
  /** Those, and every replica that has not responded. */
  possiblyInSync: number;
}

/** Counts a partition's replicas. Ignores a response from a member that has since released it. */
export function countReplicas(
  responses: ReadonlyMap<string, ReplicaResponse>,
  replicaIds: readonly string[],
): ReplicaCounts {
  const counts = { inSync: 0, possiblyInSync: 0 };
  for (const id of replicaIds) {
    const isInSync = responses.get(id)?.isInSync;
    counts.inSync += Number(isInSync === true);
    counts.possiblyInSync += Number(isInSync !== false);
  }
  return counts;
}

/** Whether at least `required` replicas are in sync, and are a majority of those that may be. */
export function isQuorum({ inSync, possiblyInSync }: ReplicaCounts, required: number): boolean {
  return inSync >= required && inSync > possiblyInSync / 2;
}

/**
 * Whether every replica has responded, in which case those that are bootstrapping count towards the
 * required number too. A node that gains its first peers would otherwise have no quorum until they
 * had copied its data.
 *
 * All replicas together intersect every other quorum, and a write is on as many disks as usual. One
 * of them must be in sync, or none may have the earlier writes.
 */
function isQuorumOfAll(
  responses: ReadonlyMap<string, ReplicaResponse>,
  replicaIds: readonly string[],
  required: number,
): boolean {
  return (
    replicaIds.length >= required &&
    replicaIds.every((id) => responses.has(id)) &&
    replicaIds.some((id) => responses.get(id)?.isInSync === true)
  );
}
