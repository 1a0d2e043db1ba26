// Which replicas may answer a read, a list, a scan or a count at `r=one`.
//
// A *caught-up* replica answers alone. A *lagging* one is in sync, but may have missed writes
// during a restart, a pause or a full disk, so it cannot confirm alone that a key is absent. If
// none is caught up, as when all disks are full, a quorum of lagging replicas answers together.
import { isQuorum, type ReplicaCounts } from "../quorum/tally.ts";

/**
 * The size of the smallest such quorum. A single lagging replica is not enough even if it is the
 * only one, because a fallback may have accepted writes while it was away.
 */
export const MIN_LAGGING_REPLICAS = 2;

/** Whether the replicas that have responded for a partition suffice. An omitted count is 0. */
export function mayAnswer({
  caughtUp = 0,
  inSync = 0,
  possiblyInSync = 0,
}: Partial<ReplicaCounts & { caughtUp: number }>): boolean {
  return caughtUp > 0 || isQuorum({ inSync, possiblyInSync }, MIN_LAGGING_REPLICAS);
}
