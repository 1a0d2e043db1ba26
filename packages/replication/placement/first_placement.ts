import type { VersionedMap } from "@dnd/store";
import type { ReplicationFactor } from "./consistent_hashing.ts";
import { ALL_PARTITIONS } from "./partition_set.ts";
import { Placement, type PlacementOptions } from "./placement.ts";
import { PlacementSeal } from "./placement_seal.ts";

/**
 * Saves the placement of a new cluster's only node, whose store has been filled offline. The node
 * is in sync for every partition, and there is no purge horizon.
 */
export async function saveFirstPlacement(
  store: Pick<VersionedMap, "witness">,
  options: Pick<PlacementOptions, "self" | "savePlacement"> & {
    replicationFactor: ReplicationFactor;
  },
): Promise<void> {
  const seal = new PlacementSeal(store, { ...options, peers: () => [] });
  const placement = new Placement(seal.placementOptions);
  // Use the earliest time, so that any later change wins even if this machine's clock is ahead.
  placement.setReplicationFactor(options.replicationFactor, 0);
  placement.transition("startBootstrap", ALL_PARTITIONS);
  placement.transition("finishBootstrap", ALL_PARTITIONS);
  await placement.save();
}
