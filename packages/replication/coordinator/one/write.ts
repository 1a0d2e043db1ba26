// A write at the level `one` goes to every live replica, and returns once one disk has it. If no
// replica is reachable, a fallback stores it (fallbacks.ts).
import { DndError } from "@dnd/api";
import { type Entry, partitionOf } from "@dnd/protocol";
import type { NodeContext } from "../../context.ts";
import { gatherResponses } from "../../peers/gather_responses.ts";
import { isDiskError } from "../../replica/write.ts";
import { withUnknownOutcome, writeToFallbacks } from "../fallbacks.ts";

/**
 * Sends an entry to every replica, and waits until one node, ideally this one, has stored it.
 *
 * @returns how many replicas are known to have it: 1, or 0 if only a fallback does
 */
export async function writeToOne(
  context: NodeContext,
  entry: Entry,
  signal: AbortSignal,
): Promise<number> {
  const { map, placement, rpc, hints } = context;
  const partition = partitionOf(entry.key);
  const isReplica = placement.states.acceptsWrites(partition);
  hints.addForDownReplicas(entry.key);

  const peers = placement.liveReplicas(partition);
  if (isReplica && peers.length === 0) {
    await context.localReplica.replicate(entry);
    return 1;
  }

  // Check for room before the entry is sent anywhere. `too-many-requests` promises that the write
  // had no effect, which this node cannot know afterwards.
  const isWritingLocally = isReplica && !map.writer.isStalled;
  const hasRoom = isWritingLocally
    ? map.writer.hasRoomFor(entry.value?.length ?? 0)
    : peers.length === 0 ||
      peers.some((peer) => rpc.to(peer).hasRoomFor(entry) || !rpc.to(peer).isResponsive);
  if (!hasRoom) {
    const message = `Cannot write ${JSON.stringify(entry.key)}: too many writes are queued`;
    throw new DndError("too-many-requests", message);
  }

  const remoteWrites = peers.map((peer) => rpc.to(peer).replicate(entry, context));
  for (const remoteWrite of remoteWrites) {
    // If the local write succeeds, nothing awaits these promises. Ignoring a failure is safe,
    // because it leaves a hint.
    remoteWrite.catch(() => undefined);
  }

  let localError: Error | undefined;
  if (isWritingLocally) {
    try {
      await context.localReplica.replicate(entry);
      return 1;
    } catch (error) {
      // If only this node's disk is at fault, another replica can still acknowledge the write.
      if (!isDiskError(error)) {
        throw withUnknownOutcome(error);
      }
      localError = error as Error;
    }
  }

  // Stop waiting for silent replicas only if this node can store the write as a fallback. If it is
  // a replica itself, its disk has already failed the write or is stalled.
  const canStoreLocally = !isReplica && !map.writer.isStalled;
  const shouldGiveUp = () => canStoreLocally && rpc.areAllUnresponsive(peers);
  if ((await gatherResponses(remoteWrites, { shouldGiveUp, signal })).length > 0) {
    return 1;
  }

  try {
    await writeToFallbacks(context, entry, { wantedCount: 1, holderIds: [], localError, signal });
    return 0;
  } catch (error) {
    // The fallbacks have failed too. Keep waiting for the replicas, which may only be slow.
    if ((await gatherResponses(remoteWrites, { signal })).length === 0) {
      throw error;
    }
    return 1;
  }
}
