// The level `one`, which needs no quorum and therefore no exchange.
//
// A lookup asks one in-sync replica, the local one if possible, which may have missed any number of
// writes. A write goes to every live replica, and returns once one disk has it. If no replica is
// reachable, a fallback stores it (fallbacks.ts).
import { DndError } from "@dnd/api";
import { resultWithin } from "@dnd/async";
import { type Entry, partitionOf } from "@dnd/protocol";
import type { NodeContext } from "../context.ts";
import type { Peer } from "../peer.ts";
import { gatherResponses } from "../peers/gather_responses.ts";
import type { ReadResponse } from "../replica/replica.ts";
import { isDiskError } from "../replica/write.ts";
import { HEDGE_DELAY_MS } from "./exchange/exchange.ts";
import { withUnknownOutcome, writeToFallbacks } from "./fallbacks.ts";
import type { KeyRead } from "./key_read.ts";

/**
 * While the local disk is stalled, the coordinator asks other replicas after this shorter delay.
 * Such a disk answers at once from the page cache or not at all, so a longer wait would be wasted.
 */
const STALLED_HEDGE_DELAY_MS = 10;

/** Looks a key up in the cache, or else on the local disk, or else on the other replicas. */
export async function askOne(context: NodeContext, keyRead: KeyRead): Promise<ReadResponse[]> {
  const { map, placement, localReplica } = context;
  const { key, detail, partition } = keyRead;

  if (placement.states.isInSync(partition)) {
    const cached = map.reader.peek(key, detail === "header" ? "header" : "entry");
    if (cached !== undefined) {
      return [{ record: cached.record, isInSync: true, memberId: placement.self.id }];
    }

    const hedgeDelayMs = map.writer.isStalled ? STALLED_HEDGE_DELAY_MS : HEDGE_DELAY_MS;
    const local = await resultWithin(keyRead.from(localReplica), hedgeDelayMs);
    if (local?.isInSync === true) {
      return [local];
    }
  }
  return await askPeers(context, keyRead);
}

/** Asks the preferred replica. If that is slow or out of sync, asks the others as well. */
async function askPeers(
  { placement, rpc }: NodeContext,
  keyRead: KeyRead,
): Promise<ReadResponse[]> {
  const { signal } = keyRead;
  const replicas = placement.liveReplicas(keyRead.partition);
  const preferred = rpc.preferredOf(replicas);
  if (preferred === undefined) {
    return [];
  }

  let isDecided = false;
  const isNeeded = () => !isDecided && !signal.aborted;
  const ask = (peer: Peer) => keyRead.from(rpc.to(peer), isNeeded);
  const first = ask(preferred);
  const prompt = await resultWithin(first, HEDGE_DELAY_MS);
  if (prompt?.isInSync === true) {
    return [prompt];
  }

  const others = replicas.filter((peer) => peer !== preferred).map(ask);
  const responses = await gatherResponses([first, ...others], {
    isSufficient: ({ isInSync }) => isInSync,
    shouldGiveUp: keyRead.isForWrite ? () => rpc.areAllUnresponsive(replicas) : undefined,
    signal,
  });
  isDecided = true;
  return responses;
}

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
