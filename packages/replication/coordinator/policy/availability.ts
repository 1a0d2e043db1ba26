// When a coordinator stops counting on a member, at the level `prefer-quorum`.
//
// Only unavailability may degrade an answer, and never slowness, or an overloaded cluster would
// give up its guarantees just when requests overlap most. A peer that is merely slow keeps sending
// something: responses, parts of them, or notices that it is executing a request.
import { performance } from "@dnd/async";
import type { NodeContext } from "../../context.ts";
import { type Link, OUTAGE_CONFIRMATION_MS } from "../../link/link.ts";

/** How long a peer may be silent if it seems to have paused, or has only just joined. */
const MAX_PEER_PAUSE_MS = 3_000;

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
export function hasNewMember({ placement }: NodeContext): boolean {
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
    return map.writer.isStalled && (isWrite || hasWaited);
  }
  if (reports.get(memberId)?.isWritable !== false) {
    return false;
  }

  // A write need not wait itself if earlier writes to the peer are stuck.
  const peer = placement.findPeer(memberId);
  const writeDelayMs = isWrite && peer !== undefined ? rpc.to(peer).writeDelayMs : 0;
  return hasWaited || writeDelayMs > OUTAGE_CONFIRMATION_MS;
}
