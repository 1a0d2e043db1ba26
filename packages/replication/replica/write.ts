import { DndError, hasCode } from "@dnd/api";
import {
  type Entry,
  isInternalKey,
  type Messages,
  partitionOf,
  type RpcResponse,
} from "@dnd/protocol";
import { diskFullError } from "@dnd/store/replica";
import { originTime } from "../paxos/registers.ts";
import { HORIZON_MARGIN_MS } from "../placement/horizon_state.ts";
import { unreadableError } from "./read.ts";
import { withoutObsoleteRegisters } from "./register_expiry.ts";
import { isWritable, type ReplicaContext, replicaStatus } from "./replica.ts";

interface MergeResult {
  /** The entries that were newer than the local ones, and have replaced them. */
  stored: Entry[];
  /** The entries that the disk has refused. */
  refused: Entry[];
  /** Those of `refused` whose keys cannot be read. For the others, the disk had no space. */
  unreadable: Entry[];
  /** The writes to draining partitions, and old entries of partitions not replicated here. */
  dropped: Entry[];
}

/**
 * Stores entries from a coordinator or another replica. If the disk refuses some of them, their
 * partitions start to lag, because other replicas may have stored them.
 *
 * @param origin only a `write` is dropped by a draining partition
 * @param isDemoted as in `VersionedMap.merge`
 * @throws {DndError} if the entries are invalid, or the store fails
 */
export async function mergeWhatFits(
  context: ReplicaContext,
  received: readonly Entry[],
  origin: "write" | "repair" = "repair",
  isDemoted?: (entry: Entry) => boolean,
): Promise<MergeResult> {
  const { map, placement, publish } = context;
  const isDropped = (entry: Entry) =>
    isOldAndForeign(context, entry) || (origin === "write" && !isWritable(placement, entry.key));
  const dropped = received.filter(isDropped);
  const entries = dropped.length > 0 ? received.filter((entry) => !isDropped(entry)) : received;
  const refused: Entry[] = [];
  const unreadable: Entry[] = [];
  try {
    const hasRegisters = entries.some(({ key }) => isInternalKey(key));
    const needed = hasRegisters ? await withoutObsoleteRegisters(map, entries) : entries;
    const changed: Entry[] = [];
    const stored = await map.merge(needed, {
      onChange: (entry) => changed.push(entry),
      onRefused: (entry) => refused.push(entry),
      onUnreadable: (entry) => unreadable.push(entry),
      isDemoted,
    });
    refused.push(...unreadable);
    if (refused.length > 0) {
      placement.markMissed(refused);
    }
    publish(changed, origin);
    return { stored, refused, unreadable, dropped };
  } catch (error) {
    if (isDiskError(error)) {
      placement.markMissed(entries);
    }
    throw error;
  }
}

/**
 * Whether an entry is older than the horizon's margin, and in a partition that this node does not
 * replicate. A push or a read repair can deliver one after the partition and its tombstones were
 * released. This node's last repair pass would not cover the entry, so the replicas could purge its
 * tombstone before the handoff, which would then bring a deleted key back.
 */
function isOldAndForeign({ map, placement }: ReplicaContext, entry: Entry): boolean {
  return (
    placement.states.stateOf(partitionOf(entry.key)) === "absent" &&
    originTime(entry) <= map.clock.now() - HORIZON_MARGIN_MS
  );
}

/** Like {@linkcode mergeWhatFits}, but fails if any entry is refused or dropped. */
export async function mergeReplicated(
  context: ReplicaContext,
  entries: readonly Entry[],
  origin: "write" | "repair" = "repair",
  isDemoted?: (entry: Entry) => boolean,
): Promise<Entry[]> {
  const { stored, refused, unreadable, dropped } = await mergeWhatFits(
    context,
    entries,
    origin,
    isDemoted,
  );
  if (dropped[0] !== undefined) {
    const partition = partitionOf(dropped[0].key);
    throw new DndError("unavailable", `This node no longer replicates partition ${partition}`);
  }
  if (refused.length > 0) {
    throw unreadable.length > 0 ? unreadableError() : diskFullError();
  }
  return stored;
}

export async function handleReplicate(
  context: ReplicaContext,
  { update, routingDigest, deadlines, demotedEntries }: Messages["ReplicateRequest"],
): Promise<RpcResponse<"Replicate">> {
  const { placement } = context;
  const entries = update?.entries ?? [];
  const lateEntries = positionsOf(entries, ({ key }, position) => {
    const deadline = deadlines[position] ?? 0;
    return deadline > 0 && context.voteTimes.hasVotedSince(key, deadline);
  });
  const timely = entries.filter((_, position) => !lateEntries.includes(position));
  const isDemoted = (entry: Entry) => demotedEntries.some((at) => entries[at] === entry);
  const { stored, refused, unreadable, dropped } = await mergeWhatFits(
    context,
    timely,
    "write",
    isDemoted,
  );

  for (const entry of stored) {
    // If this node is not meant to keep the entry, forward it to the replicas, unless the
    // coordinator has sent it to all of them. During a handoff, the coordinator may not know the
    // new replicas yet. If this node is a fallback, the coordinator has not reached them.
    const partition = partitionOf(entry.key);
    const isSentToAll =
      routingDigest === placement.routingTable.digest && placement.states.acceptsWrites(partition);
    if (!isSentToAll && !placement.shouldReplicate(partition)) {
      context.forward(entry);
    }
  }

  const { intents } = context;
  const mayHaveIntents = entries.filter(({ key }) => intents.mayHave(key)).map(({ key }) => key);
  const unreadableIntents: string[] = [];
  const refuse = (key: string) => void unreadableIntents.push(key);
  const pending =
    mayHaveIntents.length === 0 ? [] : await intents.findPending(mayHaveIntents, refuse);

  // List the partitions whose entries were dropped, even if they have stopped draining by now, or
  // the coordinator would count an acknowledgement.
  const draining = entries.filter(({ key }) => !isWritable(placement, key));
  const unacknowledged = dropped.concat(draining).map(({ key }) => partitionOf(key));
  const drainingPartitions = [...new Set(unacknowledged)];
  const positionsIn = (failed: readonly Entry[]) =>
    positionsOf(entries, (each) => failed.includes(each) || unreadableIntents.includes(each.key));
  const refusedEntries = positionsIn(refused);
  const unreadableEntries = positionsIn(unreadable);
  const backgroundShare = context.pacer.share;
  return {
    drainingPartitions,
    refusedEntries,
    unreadableEntries,
    lateEntries,
    timeMs: lateEntries.length > 0 ? Math.max(0, Math.ceil(context.map.clock.now())) : undefined,
    backgroundShare,
    pending,
    status: replicaStatus(placement),
  };
}

/** Returns the positions of the items that match, by which messages refer to entries. */
export function positionsOf<T>(
  items: readonly T[],
  matches: (item: T, position: number) => boolean,
): number[] {
  const positions: number[] = [];
  items.forEach((item, position) => {
    if (matches(item, position)) {
      positions.push(position);
    }
  });
  return positions;
}

/** The error for a write that a replica refuses because it is handing the partition off. */
export function drainingError(partition: number): DndError {
  return new DndError("unavailable", `Partition ${partition} is draining`);
}

/** Whether the local disk is full or has failed. */
export function isDiskError(error: unknown): boolean {
  return hasCode(error, "storage-full", "storage-failed");
}
