// What operators see of replication: the status of each member, and the replicas of a key.
import type { Issue } from "@dnd/api";
import { type Entry, type EntryHeader, PARTITION_COUNT, partitionOf } from "@dnd/protocol";
import { checkKey, headerOf, isLive, supersedes, versionTime } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import { assessHealth, type ClusterHealth } from "./health.ts";
import { isIntent, proposalKey } from "../paxos/registers.ts";
import { displayName } from "../peer.ts";
import {
  fetchStatuses,
  STATUS_TIMEOUT_MS,
  type StatusResponse,
  toMemberReplicas,
} from "../peers/peer_status.ts";
import { inSyncPartitionsOf } from "../peers/remote_replica.ts";
import { PartitionSet } from "../placement/partition_set.ts";
import { toClientEntry, toEntry } from "../replica/replica.ts";
import { publicReason } from "../rpc/transport.ts";

/** A member's status, as reported by that member. `peer.proto` describes the other fields. */
export interface MemberStatus extends Omit<StatusResponse, "inSyncPartitions"> {
  /** The number of partitions for which it is in sync. */
  inSyncPartitions: number;
  issues: Issue[];
}

/** The cluster as one node sees it. */
export interface ClusterStatus extends ClusterHealth {
  /** By member id. Members that are down, or do not respond promptly, are omitted. */
  members: Map<string, MemberStatus>;
}

/** One replica's header for a key, or the reason why it could not be read. */
export interface ReplicaReport {
  /** The member id. */
  id: string;
  /** An expired value is shown as its tombstone. */
  header?: EntryHeader | undefined;
  /** Whether `header` wins over the other replicas', which its version alone does not show. */
  isNewest?: boolean;
  isInSync?: boolean;
  /**
   * When the transaction whose intent the replica has began, in milliseconds since the Unix epoch.
   */
  lockedAt?: number | undefined;
  error?: Error;
}

/** Returns the issues that do not depend on a cycle of anti-entropy. */
export async function localIssues({ map, placement, rpc }: NodeContext): Promise<Issue[]> {
  const issues: Issue[] = [];

  if (!placement.hasJoined && placement.peers.length > 0) {
    const peerNames = placement.peers.map(displayName).join(", ");
    const message = `Waiting to learn the replication factor from ${peerNames}`;
    issues.push({ code: "awaiting-replication-factor", message });
  }

  const { replicationFactor } = placement.routingTable;
  const memberCount = 1 + placement.peers.length;
  if (typeof replicationFactor === "number" && memberCount > 1 && memberCount < replicationFactor) {
    const message =
      `The cluster has only ${memberCount} members for a replication factor of ` +
      `${replicationFactor}. Add ${replicationFactor - memberCount} more`;
    issues.push({ code: "too-few-members", message });
  }

  for (const peer of placement.livePeers) {
    const { latency, failure } = rpc.to(peer).link;
    if (latency.staysSlow && failure === undefined) {
      const message =
        `${displayName(peer)} responds much more slowly than the other members, in about ` +
        `${latency.averageMs?.toFixed()} ms. Check its CPU limit, its load and its network. ` +
        "Members in several regions need --profile wan";
      issues.push({ code: "peer-slow", message, member: peer.id });
    }
  }

  if (map.digestsError !== undefined) {
    const reason = publicReason(map.digestsError);
    const message = `Cannot rebuild the digests, so repairs and transfers wait: ${reason}`;
    issues.push({ code: "sync-failed", message });
  }

  if (map.writer.isSlow) {
    const message =
      "The disk takes over 500 ms for most commits, so this member cannot stand in for " +
      "another. Check the disk's latency and its I/O limit";
    issues.push({ code: "slow-disk", message });
  }

  if (map.writer.isHung) {
    issues.push({ code: "disk-stalled", message: "The disk is not responding" });
  } else if (await map.disk.isFull()) {
    issues.push({ code: "disk-full", message: "The disk is full" });
  }
  return issues;
}

/** Collects the status of every member that responds in time, and derives the cluster's health. */
export async function collectClusterStatus(
  context: NodeContext,
  localStatus: StatusResponse,
): Promise<ClusterStatus> {
  const { placement } = context;
  const responses = new Map([[placement.self.id, localStatus], ...(await fetchStatuses(context))]);

  const reachable = new Map([...responses].map(([id, status]) => [id, toMemberReplicas(status)]));
  const members = new Map([...responses].map(([id, status]) => [id, toMemberStatus(status)]));
  const assessment = assessHealth(placement, reachable);

  // A restarted member counts in quorums at once, but the writes that it has missed lack a replica.
  const isRepairing = members
    .values()
    .some(({ issues }) => issues.some(({ code }) => code === "catching-up"));
  const health = isRepairing && assessment.health === "healthy" ? "degraded" : assessment.health;
  return { ...assessment, health, members };
}

/** Describes the progress of a node that is copying its partitions, or repairing them. */
export function catchingUpIssue(pendingPartitions: number, recordCount: number): Issue {
  const format = (count: number) => count.toLocaleString("en-US");
  const progress = `${format(pendingPartitions)} of ${format(PARTITION_COUNT)} partitions pending`;

  return {
    code: "catching-up",
    message: `Catching up: ${progress} (keys and tombstones stored: ${format(recordCount)})`,
  };
}

/** Reads a key's version from each member that its partition is assigned to or registered on. */
export async function inspectKey(context: NodeContext, key: string): Promise<ReplicaReport[]> {
  checkKey(key);
  const { map, placement, rpc } = context;
  const partition = partitionOf(key);
  const registerKey = proposalKey(key);

  const inspect = async (id: string): Promise<ReplicaReport> => {
    if (id === placement.self.id) {
      const { record, isInSync } = await context.localReplica.read(key, "value");
      const lockedAt = intentTimeOf(await map.reader.read(registerKey, "entry"));
      return { id, header: record && headerOf(toEntry(record)), isInSync, lockedAt };
    }

    const peer = placement.findPeer(id);
    if (peer?.isAlive !== true) {
      return { id, error: new Error("The member is down") };
    }

    try {
      const options = { timeoutMs: STATUS_TIMEOUT_MS };
      const request = { headerKeys: [key], keys: [registerKey], omitValues: true };
      const response = await rpc.to(peer).call("Read", request, options);
      const isInSync = inSyncPartitionsOf(response).has(partition);
      const headerFor = (wanted: string) => response.headers.find((each) => each.key === wanted);
      const lockedAt = intentTimeOf(headerFor(registerKey));
      return { id, header: headerFor(key), isInSync, lockedAt };
    } catch (error) {
      return { id, error: error as Error };
    }
  };

  const assigned = placement.preferenceList(partition);
  const registered = placement.routingTable.replicasOf(partition);
  const reports = await Promise.all([...new Set([...assigned, ...registered])].map(inspect));

  const newest = reports.reduce<EntryHeader | undefined>(
    (best, { header }) => (header !== undefined && supersedes(header, best) ? header : best),
    undefined,
  );
  const now = map.clock.now();
  return reports.map(({ header, ...report }) => ({
    ...report,
    header:
      header && toClientEntry({ ...header, size: isLive(header, now) ? header.size : undefined }),
    isNewest: header !== undefined && header.version === newest?.version,
  }));
}

/** Returns the time of a proposal register's ballot, if it holds the intent of a transaction. */
function intentTimeOf(register: Entry | EntryHeader | undefined): number | undefined {
  return register !== undefined && isIntent(register) ? versionTime(register.version) : undefined;
}

function toMemberStatus(status: StatusResponse): MemberStatus {
  return {
    ...status,
    inSyncPartitions: PartitionSet.fromBytes(status.inSyncPartitions).size,
    // Pass the issues on unchecked, because a peer with a newer release may report unknown codes.
    issues: status.issues as Issue[],
  };
}
