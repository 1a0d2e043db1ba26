/**
 * The cluster id, which keeps clusters apart even if they have the same name and keys.
 *
 * Every packet carries its sender's cluster id, and is refused if the receiver has another. Gossip
 * never chooses or changes an id: that is up to the application, which may have to save it first.
 *
 * A node without an id is *waiting*. It pings its seeds and answers pings, but it neither announces
 * itself nor accepts an update, so waiting nodes never form a group of their own.
 */
import type { SavedMembership } from "../saved_membership.ts";

export const CLUSTER_ID_PATTERN: RegExp = /^[0-9a-f]{16}$/;

const DEFAULT_CLUSTER_ID = "0000000000000000";

export interface ClusterIdentity {
  /** Undefined while this node is waiting. */
  id: string | undefined;
}

/** Returns the id that a node starts with. `GossipOptions` documents the fields. */
export function initialClusterId({
  savedMembership,
  clusterId = DEFAULT_CLUSTER_ID,
}: {
  savedMembership?: SavedMembership;
  clusterId?: string | null;
}): string | undefined {
  return savedMembership?.clusterId ?? clusterId ?? undefined;
}
