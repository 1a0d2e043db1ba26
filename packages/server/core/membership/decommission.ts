// Decommissioning removes a running node from its cluster without losing data. The node gossips
// that it is leaving, which reassigns its partitions. It hands them off to their new replicas, and
// leaves the membership when it shuts down. Nodes are decommissioned one at a time.
import { DndError } from "@dnd/api";
import { clearInterval, setInterval } from "@dnd/async";
import type { GossipMember, GossipNode } from "@dnd/gossip";
import { PARTITION_COUNT } from "@dnd/protocol";
import type { Replicator } from "@dnd/replication";
import { type MetadataPublisher, readMetadata } from "./metadata.ts";

const RECHECK_INTERVAL_MS = 5_000;

const LAST_MEMBER_WARNING =
  "This node was the last member, so no node has taken over its keys. They remain in its data " +
  "directory, if it has one: start it with --rejoin to serve them again";

interface LeavingNode {
  gossip: GossipNode;
  replicator: Replicator;
  metadata: MetadataPublisher;
  markDecommissioned: () => Promise<void>;
}

/**
 * Hands off all partitions and records the decommission. If that fails, the node remains a member.
 *
 * @param storeBytes the size of the local store, for which the other nodes must have disk space
 * @param signal cancels the handoff, which then fails with the reason of the signal
 * @returns a warning for each member that has yet to receive its share, or that there is none
 * @throws {DndError} `not-ready` if no peer is alive or another node is leaving; `storage-full` if
 *   a peer lacks the disk space for its share
 */
export async function decommission(
  node: LeavingNode,
  storeBytes: number,
  signal: AbortSignal,
): Promise<string[]> {
  await checkPreconditions(node, storeBytes);
  signal.throwIfAborted();
  const assignedBefore = countAssigned(node.replicator);

  await node.metadata.publish({ leaving: true });
  try {
    await handOffPartitions(node, signal);
  } catch (error) {
    await node.metadata.publish({ leaving: false });
    throw error;
  }

  const isLastMember = node.gossip.members().length === 1;
  const warnings = isLastMember
    ? [LAST_MEMBER_WARNING]
    : await warnOfReceivers(node, assignedBefore);

  // Record the decommission in node.json before leaving. In the other order, a node that crashed
  // between the two steps would rejoin the cluster when it restarts.
  await node.markDecommissioned();
  return warnings;
}

/** A handoff does not wait for a receiver that is down, if most replicas have the data. */
async function warnOfReceivers(
  { gossip, replicator }: LeavingNode,
  assignedBefore: ReadonlyMap<string, number>,
): Promise<string[]> {
  const { members: statuses } = await replicator.status.clusterStatus();
  const assignedNow = countAssigned(replicator);

  return gossip.members().flatMap(({ id, name }) => {
    const assigned = assignedNow.get(id) ?? 0;
    const gained = assigned - (assignedBefore.get(id) ?? 0);
    const status = statuses.get(id);
    const lacking = status === undefined ? gained : assigned - status.inSyncPartitions;
    if (lacking <= 0) {
      return [];
    }

    const problem =
      status === undefined
        ? `${name} does not respond, and still lacks up to ${lacking} partitions. Restart or reconnect it`
        : `${name} still lacks ${lacking} partitions. Let it copy them from the other replicas`;
    return [`${problem}, and stop no member until \`dnd status --check\` passes`];
  });
}

/** Returns the number of partitions that are assigned to each member, by its id. */
function countAssigned(replicator: Replicator): Map<string, number> {
  const counts = new Map<string, number>();
  for (let partition = 0; partition < PARTITION_COUNT; partition++) {
    for (const id of replicator.membership.preferenceList(partition)) {
      counts.set(id, (counts.get(id) ?? 0) + 1);
    }
  }
  return counts;
}

/** Runs the handoff, and aborts it if a precondition stops holding. */
async function handOffPartitions(node: LeavingNode, cancellation: AbortSignal): Promise<void> {
  const controller = new AbortController();
  const signal = AbortSignal.any([controller.signal, cancellation]);
  const recheck = setInterval(() => {
    // The remaining size is unknown by now. Asking for one byte still detects a full disk.
    checkPreconditions(node, 1).catch((error: unknown) => controller.abort(error));
  }, RECHECK_INTERVAL_MS);

  try {
    await node.replicator.membership.decommission(signal);
  } catch (error) {
    // The reason for an abort explains more than the error that it caused.
    signal.throwIfAborted();
    throw error;
  } finally {
    clearInterval(recheck);
  }
}

export async function checkPreconditions(
  { gossip, replicator }: LeavingNode,
  bytesToHandOff: number,
): Promise<void> {
  const members = gossip.members();
  const self = members.find((member) => member.self);
  const peers = members.filter((member) => !member.self);
  const livePeers = peers.filter(({ state }) => state === "alive");
  if (peers.length > 0 && livePeers.length === 0) {
    throw new DndError(
      "not-ready",
      "Cannot leave: no other node is reachable to take over the data",
    );
  }

  // If two nodes started to leave at the same time, the one with the lower id continues.
  const isSelfLeaving = self !== undefined && isLeaving(self);
  const hasPrecedence = (peer: GossipMember) => !isSelfLeaving || peer.id < self.id;
  const leavingPeer = livePeers.find((peer) => isLeaving(peer) && hasPrecedence(peer));
  if (leavingPeer !== undefined) {
    throw new DndError("not-ready", `Cannot leave until ${leavingPeer.name} has finished leaving`);
  }

  const shareById = await replicator.membership.handoffShares();
  for (const peer of livePeers) {
    checkDiskSpace(peer, bytesToHandOff * (shareById.get(peer.id) ?? 0));
  }
}

function isLeaving(member: GossipMember): boolean {
  return readMetadata(member).leaving === true;
}

function checkDiskSpace(peer: GossipMember, requiredBytes: number): void {
  const { availableBytes } = readMetadata(peer);

  if (availableBytes !== undefined && requiredBytes > availableBytes) {
    throw new DndError(
      "storage-full",
      `Cannot leave: ${peer.name} would receive about ${formatMegabytes(requiredBytes)}, ` +
        `but has only ${formatMegabytes(availableBytes)} of free disk space`,
    );
  }
}

function formatMegabytes(bytes: number): string {
  return `${Math.ceil(bytes / 1_000_000)} MB`;
}
