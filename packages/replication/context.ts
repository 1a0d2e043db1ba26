import { hasCode } from "@dnd/api";
import { type Entry, isInternalKey, partitionOf } from "@dnd/protocol";
import type { VersionedMap } from "@dnd/store";
import type { ChangeFeed } from "./change_feed.ts";
import { withoutObsoleteRegisters } from "./atomic/registers.ts";
import type { Reservations } from "./atomic/reservations.ts";
import type { ReplicationEmitter } from "./events.ts";
import type { HintStore } from "./hints/hint_store.ts";
import type { Placement } from "./placement/placement.ts";
import type { Quarantine } from "./rebalance/quarantine.ts";
import type { RpcClient } from "./rpc/client.ts";

/** The components of a node that the coordinator, the RPC handlers and anti-entropy share. */
export interface NodeContext {
  /** The local store. */
  readonly map: VersionedMap;
  readonly placement: Placement;
  readonly rpc: RpcClient;
  readonly hints: HintStore;
  readonly quarantine: Quarantine;
  readonly reservations: Reservations;
  readonly changeFeed: ChangeFeed;
  readonly events: ReplicationEmitter;
}

/**
 * Stores entries that other replicas already have. If the disk rejects them, this node is no longer
 * in sync for their partitions.
 *
 * @returns the entries that were newer than the local ones
 * @throws {DndError} if the entries are invalid or cannot be stored
 */
export async function mergeReplicated(
  { map, placement }: NodeContext,
  entries: readonly Entry[],
): Promise<Entry[]> {
  try {
    const hasRegisters = entries.some(({ key }) => isInternalKey(key));
    return await map.merge(hasRegisters ? await withoutObsoleteRegisters(map, entries) : entries);
  } catch (error) {
    if (isDiskError(error)) {
      await placement.markOutOfSync(entries.map(({ key }) => partitionOf(key)));
    }
    throw error;
  }
}

/** Whether the local disk is full or has failed. */
export function isDiskError(error: unknown): boolean {
  return hasCode(error, "storage-full", "storage-failed");
}
