import { hasCode } from "@dnd/api";
import { type Entry, isInternalKey } from "@dnd/protocol";
import type { VersionedMap } from "@dnd/store";
import { diskFullError } from "@dnd/store/replica";
import type { ChangeFeed } from "./change_feed.ts";
import { withoutObsoleteRegisters } from "./atomic/registers.ts";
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
  readonly changeFeed: ChangeFeed;
  readonly events: ReplicationEmitter;
}

/**
 * Stores entries from a coordinator or another replica. If the disk refuses some of them, their
 * partitions become stale, because other replicas may have stored them.
 *
 * @param origin watchers are told of a client's `write`, but not of a `repair`
 * @returns the entries that were newer than the local ones, by whether the disk had space for them
 * @throws {DndError} if the entries are invalid, or the store fails
 */
export async function mergeWhatFits(
  { map, placement, changeFeed }: NodeContext,
  entries: readonly Entry[],
  origin: "write" | "repair" = "repair",
): Promise<{ stored: Entry[]; refused: Entry[] }> {
  const refused: Entry[] = [];
  try {
    const hasRegisters = entries.some(({ key }) => isInternalKey(key));
    const needed = hasRegisters ? await withoutObsoleteRegisters(map, entries) : entries;
    const stored = await map.merge(needed, { onRefused: (entry) => refused.push(entry) });
    placement.markMissed(refused);
    if (origin === "write") {
      changeFeed.publish(stored);
    }
    return { stored, refused };
  } catch (error) {
    if (isDiskError(error)) {
      placement.markMissed(entries);
    }
    throw error;
  }
}

/** Like {@linkcode mergeWhatFits}, but fails with `storage-full` unless all entries fit. */
export async function mergeReplicated(
  context: NodeContext,
  entries: readonly Entry[],
): Promise<Entry[]> {
  const { stored, refused } = await mergeWhatFits(context, entries);
  if (refused.length > 0) {
    throw diskFullError();
  }
  return stored;
}

/** Whether the local disk is full or has failed. */
export function isDiskError(error: unknown): boolean {
  return hasCode(error, "storage-full", "storage-failed");
}
