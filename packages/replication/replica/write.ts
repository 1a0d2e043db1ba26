import { DndError, hasCode } from "@dnd/api";
import {
  type Entry,
  isInternalKey,
  type Messages,
  partitionOf,
  type RpcResponse,
} from "@dnd/protocol";
import { baseTime, diskFullError } from "@dnd/store/replica";
import { HORIZON_MARGIN_MS } from "../placement/horizon_state.ts";
import { unreadableError } from "./read.ts";
import { withoutObsoleteRegisters } from "./registers.ts";
import { isWritable, type ReplicaContext, replicaStatus } from "./replica.ts";

interface MergeResult {
  /** The entries that were newer than the local ones, and have replaced them. */
  stored: Entry[];
  /** The entries that the disk has refused. */
  refused: Entry[];
  /** Those of `refused` whose keys cannot be read. For the others, the disk had no space. */
  unreadable: Entry[];
}

/**
 * Stores entries from a coordinator or another replica. If the disk refuses some of them, their
 * partitions start to lag, because other replicas may have stored them.
 *
 * @param origin only a `write` is published, and dropped by a draining partition
 * @throws {DndError} if the entries are invalid, or the store fails
 */
export async function mergeWhatFits(
  { map, placement, publish }: ReplicaContext,
  received: readonly Entry[],
  origin: "write" | "repair" = "repair",
): Promise<MergeResult> {
  const isAccepted = ({ key }: Entry) => isWritable(placement, key);
  const entries = origin === "write" ? received.filter(isAccepted) : received;
  const refused: Entry[] = [];
  const unreadable: Entry[] = [];
  try {
    const hasRegisters = entries.some(({ key }) => isInternalKey(key));
    const needed = hasRegisters ? await withoutObsoleteRegisters(map, entries) : entries;
    const stored = await map.merge(needed, {
      onRefused: (entry) => refused.push(entry),
      onUnreadable: (entry) => unreadable.push(entry),
    });
    refused.push(...unreadable);
    placement.markMissed(refused);
    if (origin === "write") {
      publish(stored);
    }
    return { stored, refused, unreadable };
  } catch (error) {
    if (isDiskError(error)) {
      placement.markMissed(entries);
    }
    throw error;
  }
}

/** Like {@linkcode mergeWhatFits}, but fails if the disk refuses any entry. */
export async function mergeReplicated(
  context: ReplicaContext,
  entries: readonly Entry[],
  origin: "write" | "repair" = "repair",
): Promise<Entry[]> {
  const { stored, refused, unreadable } = await mergeWhatFits(context, entries, origin);
  if (refused.length > 0) {
    throw unreadable.length > 0 ? unreadableError() : diskFullError();
  }
  return stored;
}

export async function handleRepair(
  context: ReplicaContext,
  { update }: Messages["RepairRequest"],
): Promise<RpcResponse<"Repair">> {
  const { map, placement } = context;
  const entries = update?.entries ?? [];

  // A push can arrive after this node has released its partition, and with it the tombstones. The
  // node's last pass would not cover an old value that it stored now, and handed off later.
  const oldUpTo = map.clock.now() - HORIZON_MARGIN_MS;
  for (const { key, version } of entries) {
    const partition = partitionOf(key);
    if (placement.states.stateOf(partition) === "absent" && baseTime(version) <= oldUpTo) {
      throw new DndError("unavailable", `Cannot repair partition ${partition}: it was handed off`);
    }
  }

  const stored = await mergeReplicated(context, entries);
  return { storedCount: stored.length, status: replicaStatus(placement) };
}

export async function handleReplicate(
  context: ReplicaContext,
  { update, routingDigest }: Messages["ReplicateRequest"],
): Promise<RpcResponse<"Replicate">> {
  const { placement } = context;
  const entries = update?.entries ?? [];
  // The response must list the partitions whose entries were dropped, even if they stop draining
  // before it is sent, or the coordinator would count an acknowledgement.
  const findDraining = () =>
    entries.filter(({ key }) => !isWritable(placement, key)).map(({ key }) => partitionOf(key));
  const wereDraining = findDraining();
  const { stored, refused, unreadable } = await mergeWhatFits(context, entries, "write");

  for (const entry of stored) {
    // While this node hands a partition off, the coordinator may not know the new replicas yet. If
    // this node is only a fallback, the coordinator has not reached them.
    const partition = partitionOf(entry.key);
    const isSentToAll =
      routingDigest === placement.routingTable.digest && placement.states.acceptsWrites(partition);
    if (!isSentToAll && !placement.shouldReplicate(partition)) {
      context.forward(entry);
    }
  }

  const drainingPartitions = [...new Set([...wereDraining, ...findDraining()])];
  const refusedEntries = refused.map((entry) => entries.indexOf(entry));
  const unreadableEntries = unreadable.map((entry) => entries.indexOf(entry));
  const backgroundShare = context.pacer.share;
  return {
    drainingPartitions,
    refusedEntries,
    unreadableEntries,
    backgroundShare,
    status: replicaStatus(placement),
  };
}

/** The error for a write that a replica refuses because it is handing the partition off. */
export function drainingError(partition: number): DndError {
  return new DndError("unavailable", `Partition ${partition} is draining`);
}

/** Whether the local disk is full or has failed. */
export function isDiskError(error: unknown): boolean {
  return hasCode(error, "storage-full", "storage-failed");
}
