/**
 * A problem that a node has with its disk, its clock, its peers or re-replication:
 *
 * - `disk-full`: the disk has no space for new values
 * - `disk-stalled`: a write to the disk has been pending for seconds
 * - `foreign-cluster`: a seed, or a node that has this one as a seed, is in another cluster
 * - `data-loss`: the node has lost data that no other replica could restore
 * - `peer-unreachable`: a member is down, or is alive but RPCs to it fail
 * - `peer-unknown`: the routing table names a member that gossip has not reported yet
 * - `sync-failed`: anti-entropy failed, locally or with a live member
 * - `awaiting-replication-factor`: no peer has told this new node the replication factor yet
 * - `replacement-blocked`: a member has been down for too long, but replacing it would be unsafe
 * - `clock-skew`: this node's clock differs from the cluster's time, or its time is unconfirmed
 */
export type IssueCode =
  | "disk-full"
  | "disk-stalled"
  | "foreign-cluster"
  | "data-loss"
  | "peer-unreachable"
  | "peer-unknown"
  | "sync-failed"
  | "awaiting-replication-factor"
  | "replacement-blocked"
  | "clock-skew";

export interface Issue {
  code: IssueCode;
  /** A sentence for operators. Its wording may change, so programs must use `code`. */
  message: string;
  /** The id of the member that causes the problem, unless that is the reporting node. */
  member?: string;
}
