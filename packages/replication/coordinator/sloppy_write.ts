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
import type { NodeContext } from "../context.ts";
import { gatherResponses } from "../peers/gather_responses.ts";
import { isWritable } from "../replica/replica.ts";
import { isDiskError } from "../replica/write.ts";
import { HEDGE_DELAY_MS } from "./read.ts";

/** Sends an entry to every replica, and waits until one node, ideally this one, has stored it. */
export async function sloppyWrite(
  context: NodeContext,
  written: Entry,
  signal: AbortSignal,
): Promise<void> {
  const { map, placement, rpc, hints } = context;
  // An isolated node with a slow clock may date a delete before the purge horizon, and would purge
  // it before any peer has it. The time of its last repair pass is known to have come.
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

  // The next read through this node goes to the preferred replica, so give it time to respond.
  const preferred = rpc.preferredOf(peers.filter((peer) => rpc.to(peer).isResponsive));
  const preferredWrite = preferred && remoteWrites[peers.indexOf(preferred)];
  if (preferredWrite !== undefined) {
    await resultWithin(preferredWrite, HEDGE_DELAY_MS);
  }

  // Giving up on the peers helps only if this node can store the write itself. If it is a replica,
  // it has already tried that.
  const canStoreLocally = !isReplica && !map.writer.isStalled;
  const isIsolated = () => canStoreLocally && peers.length > 0 && rpc.areAllUnresponsive(peers);
  const acks = await gatherResponses(remoteWrites, { shouldGiveUp: isIsolated, signal });
  if (acks.length === 0) {
    try {
      return await writeToFallback(context, entry, isIsolated());
    } catch (error) {
      // A replica that was only slow may still acknowledge the write.
      const lateAcks = await gatherResponses(remoteWrites, { signal });
      if (lateAcks.length === 0) {
        throw error;
      }
    }
  }

  // Only other replicas have stored the write. If this node is a replica too, it starts to lag, so
  // that the client's next read through it does not return the old value.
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

    // A purge can take minutes, during which an isolated node would refuse the partition's writes.
    // The entries that it leaves are handed off again, together with this one.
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
