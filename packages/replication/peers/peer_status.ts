import type { Issue, IssueCode } from "@dnd/api";
import type { RpcResponse } from "@dnd/protocol";
import type { Peer } from "../peer.ts";
import { PartitionSet } from "../placement/partition_set.ts";
import type { Placement } from "../placement/placement.ts";
import type { PeerTable } from "./peer_table.ts";

interface PeerContext {
  readonly placement: Placement;
  readonly rpc: PeerTable;
}

/** The timeout of `GetStatus`. It is short, so that one slow member does not delay the rest. */
export const STATUS_TIMEOUT_MS = 1_000;

export type StatusResponse = RpcResponse<"GetStatus">;

/** What a reachable member reports about its replicas. */
export interface MemberReplicas {
  inSync: PartitionSet;
  /** False if the member's disk is full or stalled, so that it cannot acknowledge writes. */
  isWritable: boolean;
  /** True if the member acknowledges writes, but too slowly to stand in for another member. */
  isDiskSlow: boolean;
  /** The peers that the member cannot reach, or to which it cannot replicate. */
  unreachableIds: readonly string[];
}

const UNREACHABLE_CODES: readonly IssueCode[] = [
  "dns-failing",
  "incompatible-build",
  "link-failing",
  "peer-unreachable",
  "peer-key-mismatch",
  "peer-unknown",
];

/** Returns the ids of the members that a node cannot reach, according to its issues. */
export function unreachableMembers(issues: readonly Issue[]): string[] {
  return issues
    .filter(({ code }) => UNREACHABLE_CODES.includes(code))
    .flatMap(({ member }) => member ?? []);
}

/**
 * Returns the partitions for which a peer can be relied on when another replica is given up.
 * Those are its in-sync partitions. There are none if the peer does not respond, or if its disk is
 * full or stalled, because it then cannot store the writes that it has missed.
 */
export async function fetchReliablePartitions(
  context: PeerContext,
  peer: Peer,
  timeoutMs?: number,
): Promise<PartitionSet> {
  const status = await fetchStatus(context, peer, timeoutMs);
  const replicas = status && toMemberReplicas(status);
  return replicas?.isWritable === true ? replicas.inSync : PartitionSet.of([]);
}

/** Returns undefined if the peer does not respond in time. */
export async function fetchStatus(
  { rpc }: PeerContext,
  peer: Peer,
  timeoutMs: number = STATUS_TIMEOUT_MS,
): Promise<StatusResponse | undefined> {
  try {
    return await rpc.to(peer).call("GetStatus", {}, { timeoutMs });
  } catch {
    // Ignoring the error is safe: callers show the peer as unreachable, or do not rely on its data.
    return undefined;
  }
}

/** Returns the status of each live peer that responds in time, by member id. */
export async function fetchStatuses(context: PeerContext): Promise<Map<string, StatusResponse>> {
  const statuses = new Map<string, StatusResponse>();
  const collect = async (peer: Peer) => {
    const status = await fetchStatus(context, peer);
    if (status !== undefined) {
      statuses.set(peer.id, status);
    }
  };
  await Promise.all(context.placement.livePeers.map(collect));
  return statuses;
}

export function toMemberReplicas({ inSyncPartitions, issues }: StatusResponse): MemberReplicas {
  return {
    inSync: PartitionSet.fromBytes(inSyncPartitions),
    isWritable: !issues.some(({ code }) => code === "disk-full" || code === "disk-stalled"),
    isDiskSlow: issues.some(({ code }) => code === "slow-disk"),
    unreachableIds: unreachableMembers(issues as Issue[]),
  };
}
