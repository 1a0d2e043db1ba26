// When a coordinator stops counting on a member, at the level `prefer-quorum`.
//
// Only unavailability may degrade an answer, and never slowness, or an overloaded cluster would
// give up its guarantees just when requests overlap most. A peer that is merely slow keeps sending
// something: responses, parts of them, or notices that it is executing a request.
import { performance } from "@dnd/async";
import type { NodeContext } from "../../context.ts";
import { type Link, OUTAGE_CONFIRMATION_MS } from "../../link/link.ts";
import type { PlacementMember } from "../../peer.ts";
import { isOverload } from "../../rpc/transport.ts";
import { isStorageFailure, type Wait } from "./failures.ts";

/** How long a peer may be silent if it seems to have paused, or has only just joined. */
const MAX_PEER_PAUSE_MS = 3_000;

/** Whether a replica that has not responded may still do so. */
export function isAvailable(context: NodeContext, id: string, wait: Wait): boolean {
  const { kind, waitedMs } = wait;
  if (isOutOfReach(context, id)) {
    return false;
  }
  // Giving up on a stalled disk must lead to an answer. Otherwise, as on a standalone node, the
  // request would fail where a strict quorum waits and succeeds.
  const isWrite = kind === "write";
  if (isDiskStalled(context, id, { isWrite, waitedMs }) && hasAlternative(context, wait)) {
    return false;
  }

  const error = wait.errorOf(id);
  if (error === undefined || isOverload(error)) {
    return true;
  }
  // Any other refusal may pass, as when a partition is draining or a connection was reset.
  const mayPass =
    waitedMs <= OUTAGE_CONFIRMATION_MS || context.pauses.isReconnecting || hasNewMember(context);
  return mayPass && !isStorageFailure(context, id, error);
}

/** Whether a request could be answered without the replicas that have yet to respond. */
function hasAlternative(context: NodeContext, wait: Wait): boolean {
  const { map, placement, reports } = context;
  const { kind, partition, registered } = wait;
  const hasAnswered = (id: string) => {
    const response = wait.responseOf(id);
    return response !== undefined && (response.isInSync || kind === "write");
  };
  const isWritableFallback = ({ id }: PlacementMember) =>
    !registered.includes(id) &&
    (id === placement.self.id ? !map.writer.isStalled : reports.get(id)?.isWritable !== false);
  return (
    registered.some(hasAnswered) ||
    (kind !== "page" && rankFallbacks(context, partition).some(isWritableFallback))
  );
}

/**
 * Returns this node and the reachable peers that are no replicas, in the order of the partition's
 * ranking, where other coordinators will look. If the replicas are alive but silent, this node's
 * own network is the likely cause, so it comes first.
 */
export function rankFallbacks(context: NodeContext, partition: number): PlacementMember[] {
  const { placement, rpc } = context;
  const replicas = placement.liveReplicas(partition);
  const ranking = placement
    .rankLiveMembers(partition)
    .filter(({ id }) => !replicas.some((peer) => peer.id === id) && !isOutOfReach(context, id));

  const isIsolated = replicas.length > 0 && rpc.areAllUnresponsive(replicas);
  return isIsolated ? [...new Set([placement.self, ...ranking])] : ranking;
}

/** Whether a member is down, has not been discovered, or has stopped answering. */
export function isOutOfReach(context: NodeContext, memberId: string): boolean {
  const { placement, rpc, pauses } = context;
  if (memberId === placement.self.id) {
    return false;
  }

  const peer = placement.findPeer(memberId);
  const link = peer && rpc.to(peer).link;
  if (link === undefined && hasNewMember(context)) {
    return false;
  }

  const isDown = link === undefined || link.isDown;
  if (!isDown && (!link.hasStoppedAnswering || seemsPaused(context, link))) {
    return false;
  }

  // Do not judge silence that this node may have caused. Otherwise it would serve stale data after
  // every restart or pause, and whenever it is too busy to read the responses.
  const hasLagged = pauses.hasLaggedSince(performance.now() - OUTAGE_CONFIRMATION_MS);
  return !pauses.isReconnecting && (isDown || !hasLagged);
}

/** Whether a member is so new that its registration may have arrived before gossip has found it. */
function hasNewMember({ placement }: NodeContext): boolean {
  return performance.now() - placement.routingTable.memberAddedAt < MAX_PEER_PAUSE_MS;
}

/**
 * Whether a peer is the only one that has just fallen silent, while others answer. This node is
 * then not cut off, and the peer has more likely paused than failed.
 *
 * That matters while a dead member is being replaced. Until it is forgotten, it counts in the size
 * of its quorums, which therefore need the new member too, although two healthy nodes remain.
 */
function seemsPaused({ placement, rpc }: NodeContext, silent: Omit<Link, "call">): boolean {
  if (silent.failure !== undefined || silent.silenceMs > MAX_PEER_PAUSE_MS) {
    return false;
  }
  const others = placement.peers
    .map((peer) => rpc.to(peer).link)
    .filter((link) => link !== silent && link.peer.isAlive && link.failure === undefined);
  return others.length > 0 && others.every((link) => !link.hasStoppedAnswering);
}

/**
 * Whether a member's disk keeps it from answering. Such a peer is not silent, because it goes on
 * sending notices. Its report may be outdated, and does not tell a stalled disk from a full one,
 * which answers at once. So a request must also have waited.
 *
 * @param waitedMs how long the request has waited for the member
 */
export function isDiskStalled(
  { map, placement, rpc, reports }: NodeContext,
  memberId: string,
  { isWrite, waitedMs }: { isWrite: boolean; waitedMs: number },
): boolean {
  const hasWaited = waitedMs > OUTAGE_CONFIRMATION_MS;
  if (memberId === placement.self.id) {
    return map.writer.isHung && (isWrite || hasWaited);
  }
  if (reports.get(memberId)?.isWritable !== false) {
    return false;
  }

  // A write need not wait itself if earlier writes to the peer are stuck.
  const peer = placement.findPeer(memberId);
  const writeDelayMs = isWrite && peer !== undefined ? rpc.to(peer).writeDelayMs : 0;
  return hasWaited || writeDelayMs > OUTAGE_CONFIRMATION_MS;
}
