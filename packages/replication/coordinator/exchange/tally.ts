// Counting a quorum, as a pure function of the responses so far. exchange.ts collects them.
import type { ReplicaResponse } from "../../replica/replica.ts";

/** What is known of one request to the replicas of a partition. Members are named by their ids. */
export interface Tally {
  /** The members that accept writes for the partition, old and new. */
  registered: readonly string[];
  /** The members that the partition is assigned to. Each counts once it has bootstrapped. */
  assigned: readonly string[];
  /** How many replicas must respond. */
  required: number;
  /**
   * Whether the request concerns one key, so that `isQuorumOfAll` applies. It does not apply to a
   * page, because a replica lists no keys of a partition for which it is out of sync.
   */
  isForOneKey: boolean;
  responseOf(id: string): ReplicaResponse | undefined;
}

export function hasQuorum(tally: Tally): boolean {
  return (
    isQuorum(countReplicas(tally), tally.required) || (tally.isForOneKey && isQuorumOfAll(tally))
  );
}

/** Whether a quorum cannot form, even if every member that has not failed responds. */
export function isQuorumLost(tally: Tally, hasFailed: (id: string) => boolean): boolean {
  const { registered, assigned, required } = tally;
  const members = [...new Set([...registered, ...assigned])];
  const failed = members.filter(hasFailed);
  if (failed.length === 0) {
    return false;
  }

  // Give up if half of the replicas that may be in sync have failed. Waiting for a new replica
  // would not help, because its bootstrap has to sync with a majority of the same replicas.
  const possiblyInSync = registered.filter((id) => tally.responseOf(id)?.isInSync !== false);
  const lost = possiblyInSync.filter((id) => failed.includes(id));
  const isMajorityLost = lost.length > 0 && lost.length >= possiblyInSync.length / 2;
  return isMajorityLost || members.length - failed.length < required;
}

export interface ReplicaCounts {
  /** The replicas that have responded that they are in sync. */
  inSync: number;
  /** Those, and every replica that has not responded. */
  possiblyInSync: number;
}

/** Counts a partition's replicas. Ignores a response from a member that has since released it. */
export function countReplicas(tally: Pick<Tally, "registered" | "responseOf">): ReplicaCounts {
  const counts = { inSync: 0, possiblyInSync: 0 };
  for (const id of tally.registered) {
    const isInSync = tally.responseOf(id)?.isInSync;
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
function isQuorumOfAll(tally: Tally): boolean {
  const { registered, required } = tally;
  return (
    registered.length >= required &&
    registered.every((id) => tally.responseOf(id) !== undefined) &&
    registered.some((id) => tally.responseOf(id)?.isInSync === true)
  );
}
