/** The response to `GET /cluster`: one node and its view of the membership. */
export interface ClusterInfo {
  /** The name of the cluster. */
  cluster: string;
  /** The random id of the cluster, or null while the node is waiting to join one. */
  clusterId: string | null;
  /** The id of the responding node. */
  node: string;
  /** The name of the responding node. */
  name: string;
  /** The dnd release that the node runs. */
  version: string;
  /** Equal on nodes that store the same entries. Empty while it is being rebuilt. */
  digest: string;
  /** The number of keys that the node stores, excluding tombstones. */
  keys: number;
  ready: boolean;
  /** The problems that the responding node reports. */
  issues: Issue[];
  /** The level of the requests to this node that name none. */
  consistency: "one" | "prefer-quorum" | "quorum";
  /** The caller's role. `write` includes `read`, and `admin` includes both. */
  role: "read" | "write" | "admin";
  members: Member[];
  /** Former members that were removed automatically, and for which tombstones are still kept. */
  replacedMembers: Pick<Member, "id" | "name">[];
}

/** A cluster member, as seen by the responding node. */
export interface Member {
  id: string;
  name: string;
  /** The gossip address, as `host:port`. */
  address: string;
  /** The address of the HTTP API, or null if the member does not serve it. */
  httpAddress: string | null;
  /** The address of the HTTP port for browsers, or null if the member has none. */
  webAddress: string | null;
  /** The member's replica group, or null if it has none. */
  group: string | null;
  /** The failure detector's state for the member. `stopped` follows a graceful shutdown. */
  state: "alive" | "suspect" | "stopped" | "dead";
  /**
   * When the responding node saw the member enter its state, in RFC 3339 format. Null if the state
   * has not changed since that node started or learned of the member.
   */
  stateSince: string | null;
  /**
   * When the responding node will replace the member unless that is unsafe, in RFC 3339 format.
   * Null if the member is not down, if it is ephemeral, or with `--replace-after off`.
   */
  replaceAt: string | null;
  /** Whether this member is the responding node. */
  self: boolean;
  /** Whether the member is handing off its partitions in order to leave the cluster. */
  leaving: boolean;
  /** Whether the member's main thread is blocked. */
  stalled: boolean;
  /** Whether the member is running, but with another key or encryption setting than this node. */
  keyMismatch: boolean;
  /** How far the member's clock is ahead of the responding node's, or null if unknown. */
  clockOffsetMs: number | null;
  /** The round-trip time to the member, or null if it has not been measured. */
  rttMs: number | null;
}

/** Names the state of a member, in the words that the command line and the dashboard share. */
export function describeMemberState({ state, leaving, stalled, keyMismatch }: Member): string {
  // The failure detector cannot tell a member with another key from one that is down.
  if (keyMismatch) {
    return "key mismatch";
  }
  const activity = leaving ? "leaving" : state;
  return stalled ? `${activity}, stalled` : activity;
}

/**
 * The problems that a node reports. Only the first five make it unready:
 *
 * - `catching-up`: the node has not caught up on its partitions since it started.
 * - `disk-full`: the node has no free disk space for writes.
 * - `disk-stalled`: a write to the node's disk has not completed.
 * - `awaiting-cluster`: the node is waiting for a member to respond at a seed, or for `dnd init`.
 * - `key-mismatch`: the node's cluster key or encryption setting differs from that of its cluster.
 * - `quorum-unavailable`: it reaches too few quorums. Only in `GET /health/ready?quorum=true`.
 * - `peer-key-mismatch`: a member or a seed is running, but with another key or encryption setting.
 * - `incompatible-build`: a member or a seed is running, but with another revision of the protocol.
 *   That makes the node unready too, unless more members are on its side than on the other.
 * - `foreign-cluster`: a seed, or a node that has this one as a seed, is in another cluster.
 * - `data-loss`: some partitions lost every in-sync replica, so keys may be missing or outdated.
 * - `peer-unreachable`: a member is down, or is alive but RPCs to it fail.
 * - `dns-failing`: the node has no address for a member, because no name server answers.
 * - `link-failing`: a member responds, but writes or sessions keep failing.
 * - `peer-slow`: a member keeps taking over three times as long to respond as the others.
 * - `slow-disk`: the node's commits take so long that it could not stand in for another member.
 * - `overloaded`: requests have kept arriving faster than the node can serve them.
 * - `peer-unknown`: the node is waiting for a member that it has not discovered yet.
 * - `sync-failed`: the last attempt to synchronize with a peer failed.
 * - `transfer-stalled`: the node has partitions to transfer, and has not advanced for a minute.
 * - `awaiting-replication-factor`: the node has not learned the replication factor yet.
 * - `replacement-blocked`: a member has been down for too long, but replacing it would be unsafe.
 * - `purge-horizon-held`: a member has kept the cluster from purging tombstones for six hours.
 * - `too-few-members`: the cluster has several members, but fewer than its replication factor.
 * - `shared-host`: the node's host or `--machine` has most replicas of some partition.
 * - `uneven-groups`: a replica group is too large or mixed, or only some members have a group.
 * - `clock-skew`: the node's clock differs from the cluster's time, or its time is unconfirmed.
 */
export type IssueCode = (typeof ISSUE_CODES)[number];

/** Every {@linkcode IssueCode}. */
export const ISSUE_CODES = [
  "awaiting-replication-factor",
  "catching-up",
  "awaiting-cluster",
  "data-loss",
  "disk-full",
  "disk-stalled",
  "dns-failing",
  "foreign-cluster",
  "incompatible-build",
  "key-mismatch",
  "link-failing",
  "overloaded",
  "peer-key-mismatch",
  "peer-slow",
  "peer-unknown",
  "peer-unreachable",
  "purge-horizon-held",
  "quorum-unavailable",
  "replacement-blocked",
  "clock-skew",
  "shared-host",
  "slow-disk",
  "sync-failed",
  "too-few-members",
  "transfer-stalled",
  "uneven-groups",
] as const;

/** A problem that a node reports about itself. */
export interface Issue {
  code: IssueCode;
  /** A sentence for display, without a final period. Programs should use `code` instead. */
  message: string;
  /** The id of the peer that the issue concerns, if any. */
  member?: string;
}

/** The response to `GET /health/ready`. */
export interface Readiness {
  /** Whether the node can serve its default level, its disk works, and it has the right key. */
  ready: boolean;
  /** True if the node is ready and has no live peers. */
  alone?: boolean;
  /** The node's problems, if any. A ready node can have some, such as an unreachable peer. */
  issues?: Issue[];
}

/**
 * The health of a cluster. Only reachable, in-sync replicas with a working disk count:
 *
 * - `healthy`: every partition has all its replicas.
 * - `degraded`: some partitions have too few replicas, or a member is catching up or has a slow
 *   disk. Answers are degraded only where a majority is missing.
 * - `unavailable`: some partitions have none, so their keys cannot be read.
 */
export type Health = "healthy" | "degraded" | "unavailable";

/** The response to `GET /ring`: the cluster's health, and how its partitions are assigned. */
export interface Ring {
  /** The health of the cluster, as seen by the responding node. */
  health: Health;
  /** The number of partitions that have too few replicas, including those that have none. */
  underReplicatedPartitions: number;
  /** The number of partitions that have no reachable in-sync replica. */
  unavailablePartitions: number;
  /**
   * The number of partitions for which quorum requests on a key fail now. A member whose disk is
   * full or stalled counts as failed, although it may still serve reads.
   */
  partitionsWithoutQuorum: number;
  /**
   * How many more members can fail, in the worst case, before some partition has no quorum. It is
   * also 0 if one has none already. A healthy cluster with fewer than three replicas reports 0.
   * A member with a slow disk does not count.
   */
  failureTolerance: number;
  /** The replication factor. */
  replicas: number | "all";
  /** The number of partitions that the key space is divided into. */
  partitions: number;
  /** Partitions still to be transferred or caught up, summed over all reachable members. */
  pendingPartitions: number;
  /**
   * Tombstones from before this time are purged, in milliseconds since the Unix epoch. In a healthy
   * cluster it is one to three hours old. Null until all members have compared their data once.
   */
  purgeHorizon: number | null;
  members: RingMember[];
  /** The replicas of each partition in their order of preference, as indexes into `members`. */
  owners: number[][];
}

/** A member's partitions and load. The figures that it reports are null if it is unreachable. */
export interface RingMember {
  id: string;
  name: string;
  /** The member's failure domain, or null if it has none. */
  zone: string | null;
  /** The member's replica group, or null if it has none. */
  group: string | null;
  /** The member's relative share of the partitions. */
  weight: number;
  /** The number of partitions assigned to the member. */
  assigned: number;
  /** The number of partitions of which the member has a complete replica. */
  inSync: number | null;
  /** The number of partitions that the member has given up, but whose keys it still stores. */
  purging: number | null;
  /** The number of keys that the member stores, excluding tombstones. */
  keys: number | null;
  /** The number of deleted or expired keys that the member has not purged yet. */
  tombstones: number | null;
  /** The size of the member's store, including its reserve file. Also null if not measured. */
  diskUsedBytes: number | null;
  /** The part of `diskUsedBytes` that holds no data, and is set aside for a full disk. */
  diskReserveBytes: number | null;
  /** The free disk space for new values. Also null if it could not be measured. */
  diskAvailableBytes: number | null;
  /** A moving average of the client reads that the member coordinates. */
  readsPerSecond: number | null;
  /** A moving average of the client writes that the member coordinates. */
  writesPerSecond: number | null;
  /** The requests that the member has answered without a majority. Absent if there are none. */
  degraded?: DegradedRequests;
  /** The member's cache of records. */
  cache: CacheStatus | null;
  /** The keys and the certificate that the member has loaded. */
  credentials: CredentialStatus | null;
  /** Problems that block the member's writes or rebalancing. */
  issues: Issue[];
  /** Its long background work, one item for each kind. Empty if it is unreachable. */
  tasks: TaskProgress[];
}

/** The requests at the level `prefer-quorum` that a node has answered without a majority. */
export interface DegradedRequests {
  /** Their number since the node started. */
  count: number;
  /** How long ago the latest one was answered, in milliseconds. */
  latestAgeMs: number;
}

/** A node's cache of records. Its ratios, from 0 to 1, are those of the last few seconds. */
export interface CacheStatus {
  /** The memory that the cache has taken. Deleting keys does not release it. */
  sizeBytes: number;
  /** The value of `--cache-size`. */
  limitBytes: number;
  /** Whether more values would displace others. That begins before the size reaches the limit. */
  full: boolean;
  /** The share of the reads that did not need the disk. Absent without recent reads. */
  hitRatio?: number;
  /** The share of the misses that were for values above 16 KiB. Absent without recent misses. */
  largeMissRatio?: number;
}

/** The progress of background work that has been running for at least two seconds. */
export interface TaskProgress {
  /** Such as `copy` or `handoff`. The monitoring guide lists the kinds and their units. */
  kind: string;
  /** Never decreases while the task runs. */
  done: number;
  /** May be an estimate, and grows if work is added. Equal to `done` if the rest is unknown. */
  total: number;
  /** The time that remains at the recent rate. Absent if unknown, or after a long wait. */
  etaMs?: number;
}

/** What a node has loaded from its key, token and TLS files. It contains no secret. */
export interface CredentialStatus {
  /** The keys that the node accepts; it encrypts with the primary. Empty without encryption. */
  clusterKeys: { fingerprint: string; primary: boolean }[];
  /** When the node's TLS certificate expires, in RFC 3339 format, or null if it has none. */
  certificateExpires: string | null;
  /** Whether the last reload failed, so that the node still uses a file's previous contents. */
  lastReloadFailed: boolean;
}

/** The response to `GET /explain/{key}`: the state of one key on each of its replicas. */
export interface KeyDiagnostics {
  key: string;
  partition: number;
  /** The ids of the members that the key's partition is assigned to, in order of preference. */
  preferenceList: string[];
  /** The ids of the members on which the partition is in sync. */
  replicas: string[];
  versions: ReplicaVersion[];
  /** The winning version, as an entity tag. Absent if no replica has the key. */
  etag?: string;
  /** A sentence for display that explains why this version wins. */
  reason: string;
}

/** One replica's version of a key. */
export interface ReplicaVersion {
  /** The member's id. */
  node: string;
  /** The member's name. */
  name: string;
  /** The version, as an entity tag. Absent if the replica has neither a value nor a tombstone. */
  etag?: string;
  /** True if the version is a tombstone. */
  deleted?: boolean;
  /** When the value expires, in RFC 3339 format. */
  expires?: string;
  /** Set while the replica has a transaction's lock on the key: since when, in RFC 3339 format. */
  transactionLockedAt?: string;
  /** Why the replica could not be read. */
  error?: string;
}
