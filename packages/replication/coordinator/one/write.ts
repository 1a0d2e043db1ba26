// Sloppy writes (Dynamo, section 4.6), which keep the store always writable.
//
// A write at the consistency level `one` goes to every live replica and returns once one has stored
// it. If none is reachable, a fallback member stores it. The fallback then has data of a partition
// that is not assigned to it, which the rebalancer hands off like any other
// (rebalance/rebalancer.ts). Unlike in Dynamo, it is the coordinator that keeps a hint for each
// replica that has missed the write (hints/hint_delivery.ts), and durability never depends on one.
import { DndError, hasCode } from "@dnd/api";
import { resultWithin } from "@dnd/async";
import { type Entry, partitionOf } from "@dnd/protocol";
import { restartGraceIfLate } from "@dnd/store/replica";
import type { NodeContext } from "../../context.ts";
import { gatherResponses } from "../../peers/gather_responses.ts";
import { isWritable } from "../../replica/replica.ts";
import { isDiskError } from "../../replica/write.ts";
import { HEDGE_DELAY_MS } from "../key_read.ts";

/** Sends an entry to every replica, and waits until one node, ideally this one, has stored it. */
export async function sloppyWrite(
  context: NodeContext,
  written: Entry,
  signal: AbortSignal,
): Promise<void> {
  const { map, placement, rpc, hints } = context;
  // If no peer agrees with this node's clock, restart a backdated tombstone's grace period at the
  // last repair pass, a time that is known to have passed. A slow clock could otherwise date a
  // delete before the purge horizon, and this node would purge it before any peer has it.
  const entry = map.clock.isUnsupported ? restartGraceIfLate(written, map.repairedAt) : written;
  const partition = partitionOf(entry.key);
  const isReplica = placement.states.acceptsWrites(partition);
  hints.addForDownReplicas(entry.key);

  const peers = placement.liveReplicas(partition);
  if (isReplica && peers.length === 0) {
    await context.localReplica.replicate(entry);
    return;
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

  if (isWritingLocally) {
    try {
      await context.localReplica.replicate(entry);
      return;
    } catch (error) {
      // If only this node's disk is at fault, another replica can still acknowledge the write.
      if (!isDiskError(error)) {
        throw withUnknownOutcome(error);
      }
    }
  }

  // Wait briefly for the preferred replica. The client's next read through this node goes there,
  // and could miss the write if only another replica had acknowledged it.
  const preferred = rpc.preferredOf(peers.filter((peer) => rpc.to(peer).isResponsive));
  const preferredWrite = preferred && remoteWrites[peers.indexOf(preferred)];
  if (preferredWrite !== undefined) {
    await resultWithin(preferredWrite, HEDGE_DELAY_MS);
  }

  // Stop waiting for silent replicas only if this node can store the write as a fallback. If it is
  // a replica itself, its disk has already failed the write or is stalled.
  const canStoreLocally = !isReplica && !map.writer.isStalled;
  const isIsolated = () => canStoreLocally && peers.length > 0 && rpc.areAllUnresponsive(peers);
  const acks = await gatherResponses(remoteWrites, { shouldGiveUp: isIsolated, signal });
  if (acks.length === 0) {
    try {
      return await writeToFallback(context, entry, isIsolated());
    } catch (error) {
      // The fallback has failed too. Keep waiting for the replicas, which may only be slow.
      const lateAcks = await gatherResponses(remoteWrites, { signal });
      if (lateAcks.length === 0) {
        throw error;
      }
    }
  }

  // Only peers have stored the write. If this node is a replica too, mark it as lagging, or the
  // client's next read through it would return the old value.
  placement.markMissed([entry]);
}

/**
 * Stores an entry on the highest-ranked live member that accepts it, where other coordinators will
 * look for it. If the replicas are alive but silent, the problem is more likely this node's own
 * network, and `preferSelf` saves trying the other members.
 */
async function writeToFallback(
  context: NodeContext,
  entry: Entry,
  preferSelf: boolean,
): Promise<void> {
  const { placement, rpc } = context;
  const partition = partitionOf(entry.key);
  const ranking = placement.rankLiveMembers(partition);

  for (const member of preferSelf ? [placement.self, ...ranking] : ranking) {
    if (placement.isPeer(member)) {
      const acks = await gatherResponses([rpc.to(member).replicate(entry, context)], {
        shouldGiveUp: () => !rpc.to(member).isResponsive,
      });
      if (acks.length > 0) {
        return;
      }
      continue;
    }

    // Stop any purge of the partition. It can take minutes, during which an isolated node would
    // have to refuse writes. The entries that remain are handed off again, together with this one.
    placement.states.stopPurging([partition]);
    if (isWritable(placement, entry.key)) {
      try {
        await context.localReplica.replicate(entry);
        return;
      } catch (error) {
        if (!hasCode(error, "unavailable")) {
          throw withUnknownOutcome(error);
        }
      }
    }
  }

  const reason = `no reachable node accepts partition ${partition}`;
  const message = `Cannot write ${JSON.stringify(entry.key)}: ${reason}`;
  throw new DndError("not-ready", message, { outcome: "unknown" });
}

/** Once a write was sent to a peer, a local storage error does not prove that it had no effect. */
function withUnknownOutcome(cause: unknown): DndError {
  const code = hasCode(cause, "storage-full") ? "storage-full" : "storage-failed";
  return new DndError(code, (cause as Error).message, { outcome: "unknown", cause });
}
