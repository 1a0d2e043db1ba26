// Fallbacks (Dynamo, section 4.6), which keep the store always writable. If too few replicas are
// reachable, a write at `w=one` or a degraded write goes to the next members in the partition's
// ranking, and a read that finds no in-sync replica looks there.
//
// A fallback then has data of a partition that is not assigned to it, which the rebalancer hands
// off like any other (rebalance/rebalancer.ts). Unlike in Dynamo, it is the coordinator that keeps
// a hint for each replica that has missed the write (hints/hint_delivery.ts), and durability never
// depends on one.
import { DndError, hasCode } from "@dnd/api";
import { performance, withTimeout } from "@dnd/async";
import { type Entry, partitionOf } from "@dnd/protocol";
import type { NodeContext } from "../context.ts";
import type { Peer } from "../peer.ts";
import { gatherResponses } from "../peers/gather_responses.ts";
import type { ReadResponse } from "../replica/replica.ts";
import { isDiskStalled, isOutOfReach, rankFallbacks } from "./exchange/availability.ts";
import type { KeyRead } from "./key_read.ts";

/**
 * After this many fallbacks have turned out to be silent, a write that is on one disk tries no
 * more. This node's own network has probably failed, and each attempt takes most of a second.
 */
const MAX_SILENT_FALLBACKS = 2;

interface FallbackWrite {
  /** On how many disks the entry should be. */
  wantedCount: number;
  /** The members that have stored it already. */
  holderIds: readonly string[];
  /** The error of this node's own replica, which is then not tried again. */
  localError: Error | undefined;
  signal: AbortSignal;
}

/**
 * Stores an entry on fallbacks, until it is on enough disks or no other node is reachable.
 *
 * @throws {DndError} `not-ready`, `storage-full` or `storage-failed` if it is on no disk
 */
export async function writeToFallbacks(
  context: NodeContext,
  entry: Entry,
  { wantedCount, holderIds, localError, signal }: FallbackWrite,
): Promise<void> {
  const { map, placement, rpc } = context;
  const partition = partitionOf(entry.key);
  let storedCount = holderIds.length;
  let silentCount = 0;

  for (const member of rankFallbacks(context, partition)) {
    const isHopeless = storedCount > 0 && silentCount >= MAX_SILENT_FALLBACKS;
    if (storedCount >= wantedCount || isHopeless || signal.aborted) {
      break;
    }
    if (holderIds.includes(member.id)) {
      continue;
    }

    if (placement.isPeer(member)) {
      const write = rpc.to(member).replicate(entry, context);
      const acks = await awaitFallback(context, member, write, { isWrite: true, signal });
      storedCount += acks.length;
      silentCount += Number(isOutOfReach(context, member.id));
    } else if (localError === undefined && !map.writer.isStalled) {
      // Stop any purge of the partition. It can take minutes, during which an isolated node would
      // have to refuse writes. The entries that remain are handed off again, with this one.
      placement.states.stopPurging([partition]);
      try {
        await context.localReplica.replicate(entry);
        storedCount++;
      } catch (error) {
        localError = error as Error;
      }
    }
  }

  if (storedCount === 0) {
    throw notStoredError(context, entry.key, localError);
  }
}

/** Looks a key up on this node and on the first fallback, when no in-sync replica has responded. */
export async function lookUpFallbacks(
  context: NodeContext,
  keyRead: KeyRead,
): Promise<ReadResponse[]> {
  const { signal } = keyRead;
  const { map, placement, rpc, localReplica } = context;
  const peer = rankFallbacks(context, keyRead.partition).find((each) => placement.isPeer(each));
  const read = peer && keyRead.from(rpc.to(peer));
  const responses = read ? await awaitFallback(context, peer, read, { signal }) : [];
  if (responses.length > 0 && map.writer.isStalled) {
    return responses;
  }

  try {
    return [...responses, await withTimeout(keyRead.from(localReplica), { signal })];
  } catch (error) {
    if (signal.aborted && error === signal.reason) {
      const message = `Cannot read ${JSON.stringify(keyRead.key)}: timed out waiting for a replica`;
      throw new DndError("timeout", message, { outcome: "not-applied" });
    }
    throw error;
  }
}

/** Resolves to the response of a fallback, or to none if it fails or becomes unavailable. */
function awaitFallback<T>(
  context: NodeContext,
  { id }: Peer,
  response: Promise<T>,
  { isWrite = false, signal }: { isWrite?: boolean; signal: AbortSignal },
): Promise<T[]> {
  const startedAt = performance.now();
  const shouldGiveUp = () =>
    isOutOfReach(context, id) ||
    isDiskStalled(context, id, { isWrite, waitedMs: performance.now() - startedAt });
  return gatherResponses([response], { shouldGiveUp, signal });
}

function notStoredError({ placement }: NodeContext, key: string, cause: Error | undefined): Error {
  if (cause === undefined || hasCode(cause, "unavailable")) {
    const reason = `no reachable node accepts partition ${partitionOf(key)}`;
    const message = `Cannot write ${JSON.stringify(key)}: ${reason}`;
    return new DndError("not-ready", message, { outcome: "unknown" });
  }
  return placement.peers.length === 0 ? cause : withUnknownOutcome(cause);
}

/** Once a write was sent to a peer, a local storage error does not prove that it had no effect. */
export function withUnknownOutcome(cause: unknown): DndError {
  const keepsCode = hasCode(cause, "storage-full", "too-many-requests", "closed");
  const code = keepsCode ? (cause as DndError).code : "storage-failed";
  return new DndError(code, (cause as Error).message, { outcome: "unknown", cause });
}
