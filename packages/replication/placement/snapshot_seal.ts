// A placement snapshot claims that this node's store is in sync for some partitions. That is true
// only of the node and the store that it was saved with, so it is sealed with their ids and a
// checksum. The two also witness each other: the seal has the store's commit number, and the store
// records the seal's sequence number. An older copy of either one is therefore recognized.
import { decode, encode, type PlacementSnapshot, type SealedSnapshot } from "@dnd/protocol";
import type { VersionedMap } from "@dnd/store";
import { prependChecksum, verifyChecksum } from "@dnd/store/internal";
import { ALL_PARTITIONS, PartitionSet } from "./partition_set.ts";
import type { PlacementOptions } from "./placement.ts";

/**
 * Why a node that starts from a snapshot is not in sync for any partition:
 *
 * - `corrupted`: the snapshot's checksum is wrong
 * - `outdated`: a newer snapshot has been saved
 * - `other-node`: the snapshot was saved under another node id
 * - `store-unflushed`: the store was running without fsync, and was not closed
 * - `store-damaged`: the store has lost data, or was replaced by another one or an older copy
 */
export type SnapshotProblem =
  "corrupted" | "outdated" | "other-node" | "store-unflushed" | "store-damaged";

/** Verifies the snapshot that a node starts from, and seals those that it saves. */
export class SnapshotSeal {
  readonly problem: SnapshotProblem | undefined;
  /** The options for a `Placement`, which only sees snapshots that are unsealed and true. */
  readonly placementOptions: PlacementOptions;
  readonly #options: PlacementOptions;
  readonly #map: VersionedMap;
  #sequence: number;
  #expectsPeers = false;

  constructor(map: VersionedMap, options: PlacementOptions) {
    this.#map = map;
    this.#options = options;

    const payload = options.snapshot && verifyChecksum(Buffer.from(options.snapshot));
    const sealed = payload && decode("SealedSnapshot", payload);
    let snapshot: PlacementSnapshot | undefined;
    if (sealed !== undefined) {
      snapshot = decode("PlacementSnapshot", sealed.snapshot);
      this.problem = this.#findProblem(sealed);
      this.#expectsPeers = sealed.expectsPeers;

      if (sealed.nodeId !== options.self.id) {
        // The old id's route would be a replica that never answers. But if the node had peers, it
        // must not found a cluster of its own with their data.
        this.#expectsPeers ||= hasOtherReplicas(snapshot, sealed.nodeId);
        snapshot.table = undefined;
      }
      if (this.problem !== undefined) {
        snapshot.inSyncPartitions = new Uint8Array();
      }
      if (this.problem === "store-damaged") {
        snapshot.damagedPartitions = PartitionSet.of(ALL_PARTITIONS).toBytes();
      }
    } else if (options.snapshot !== undefined) {
      this.problem = "corrupted";
    }

    this.#sequence = Math.max(sealed?.sequence ?? 0, map.replica.position.snapshot);
    this.placementOptions = {
      ...options,
      snapshot: snapshot && encode("PlacementSnapshot", snapshot),
      saveSnapshot: (unsealed) => this.#save(unsealed),
      hasSeeds: () => options.hasSeeds() || this.expectsPeers,
    };
  }

  /** Whether this node had peers under its previous id, and has not met any since. */
  get expectsPeers(): boolean {
    this.#expectsPeers &&= this.#options.peers().length === 0;
    return this.#expectsPeers;
  }

  #findProblem(sealed: SealedSnapshot): SnapshotProblem | undefined {
    const { id, commit, snapshot } = this.#map.replica.position;
    const isSameStore = sealed.storeId === id && sealed.storeCommit <= commit;

    if (sealed.sequence < snapshot) {
      return "outdated";
    }
    if (!isSameStore) {
      return this.#map.dataLoss?.cause === "unflushed" ? "store-unflushed" : "store-damaged";
    }
    return sealed.nodeId === this.#options.self.id ? undefined : "other-node";
  }

  async #save(snapshot: Uint8Array): Promise<void> {
    const { replica } = this.#map;
    const sequence = ++this.#sequence;
    const sealed = encode("SealedSnapshot", {
      snapshot,
      sequence,
      nodeId: this.#options.self.id,
      storeId: replica.position.id,
      storeCommit: replica.position.commit,
      expectsPeers: this.expectsPeers,
    });

    await this.#options.saveSnapshot(prependChecksum(sealed));
    await replica.recordSnapshot(sequence);
  }
}

function hasOtherReplicas({ table }: PlacementSnapshot, nodeId: string): boolean {
  return (table?.routes ?? []).some(
    ({ memberId, partitions }) =>
      memberId !== nodeId && PartitionSet.fromBytes(partitions).size > 0,
  );
}
