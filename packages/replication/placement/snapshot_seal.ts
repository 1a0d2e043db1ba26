// A placement snapshot claims that this node's store is in sync for some partitions. That is true
// only of the node and the store that it was saved with, so it is sealed with their ids and a
// checksum. In addition, the seal records the store's commit number, and the store records the
// seal's sequence number. If either is restored from an older copy, the other reveals that.
import { decode, encode, type PlacementSnapshot, type SealedSnapshot } from "@dnd/protocol";
import type { VersionedMap } from "@dnd/store";
import { isSameOrLaterId, prependChecksum, verifyChecksum } from "@dnd/store/replica";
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

export interface SealOptions extends PlacementOptions {
  /**
   * The last value of `Replicator.seal.storeId`, kept apart from the snapshot. It reveals the loss
   * of the store even if the snapshot is lost too.
   */
  storeId?: string | undefined;
  /**
   * Whether the caller does not know which cluster the snapshot is from, as after a crash during
   * `Membership.join`. A node whose snapshot has peers must then join again. Default: false.
   */
  lacksClusterId?: boolean;
}

/** Verifies the snapshot that a node starts from, and seals those that it saves. */
export class SnapshotSeal {
  readonly problem: SnapshotProblem | undefined;
  /**
   * The options for a `Placement`. Its snapshot has no seal, and no claim that failed the check.
   */
  readonly placementOptions: PlacementOptions;
  /** The partitions whose claim has failed the check, although the store is not damaged. */
  readonly unconfirmedPartitions: readonly number[] = [];
  /**
   * The id of the store when the snapshot was last saved. A store that loses data takes a new id,
   * but this keeps the old one until a snapshot records the loss, so that a crash cannot hide it.
   */
  storeId: string;
  readonly #options: PlacementOptions;
  readonly #map: VersionedMap;
  #sequence: number;
  #expectsPeers = false;

  constructor(map: VersionedMap, options: SealOptions) {
    this.#map = map;
    this.#options = options;

    const payload = options.snapshot && verifyChecksum(Buffer.from(options.snapshot));
    const sealed = payload && decode("SealedSnapshot", payload);
    const snapshot = decode("PlacementSnapshot", sealed?.snapshot ?? new Uint8Array());
    const { id } = map.witness.position;
    this.storeId = sealed?.storeId ?? options.storeId ?? id;
    const isStoreLost = !isSameOrLaterId(id, this.storeId);

    if (sealed !== undefined) {
      this.problem = this.#findProblem(sealed);
      this.#expectsPeers = sealed.expectsPeers;

      const hadPeers = hasOtherReplicas(snapshot, sealed.nodeId);
      if (sealed.nodeId !== options.self.id || (hadPeers && options.lacksClusterId === true)) {
        // Discard the routing table. Quorums would wait forever for the replicas of this node's
        // old id, or of a cluster that it does not join after all.
        this.#expectsPeers ||= hadPeers;
        snapshot.table = undefined;
      }
    } else if (options.snapshot !== undefined) {
      this.problem = "corrupted";
    } else if (isStoreLost) {
      this.problem = "store-damaged";
    }

    if (this.problem === "outdated" || this.problem === "store-unflushed") {
      this.unconfirmedPartitions = PartitionSet.fromBytes(snapshot.inSyncPartitions).toArray();
    }
    if (this.problem !== undefined) {
      snapshot.inSyncPartitions = new Uint8Array();
    }
    if (isStoreLost || this.problem === "store-damaged") {
      snapshot.damagedPartitions = PartitionSet.of(ALL_PARTITIONS).toBytes();
      snapshot.copyCursors = [];
    }

    this.#sequence = Math.max(sealed?.sequence ?? 0, map.witness.position.snapshot);
    this.placementOptions = {
      ...options,
      snapshot: encode("PlacementSnapshot", snapshot),
      saveSnapshot: (unsealed) => this.#save(unsealed),
    };
  }

  /** Whether a discarded routing table had peers, and this node has not met any since. */
  get expectsPeers(): boolean {
    this.#expectsPeers &&= this.#options.peers().length === 0;
    return this.#expectsPeers;
  }

  #findProblem(sealed: SealedSnapshot): SnapshotProblem | undefined {
    const { id, commit, snapshot } = this.#map.witness.position;
    const isSameStore = sealed.storeId === id && sealed.storeCommit <= commit;

    if (sealed.sequence < snapshot) {
      return "outdated";
    }
    if (!isSameStore) {
      const isLaterGeneration = id !== sealed.storeId && isSameOrLaterId(id, sealed.storeId);
      return isLaterGeneration ? "store-unflushed" : "store-damaged";
    }
    return sealed.nodeId === this.#options.self.id ? undefined : "other-node";
  }

  async #save(snapshot: Uint8Array): Promise<void> {
    const { witness } = this.#map;
    const sequence = ++this.#sequence;
    const { id: storeId, commit: storeCommit } = witness.position;
    const sealed = encode("SealedSnapshot", {
      snapshot,
      sequence,
      nodeId: this.#options.self.id,
      storeId,
      storeCommit,
      expectsPeers: this.expectsPeers,
    });

    await this.#options.saveSnapshot(prependChecksum(sealed));
    this.storeId = storeId;
    await witness.recordSequence(sequence);
  }
}

function hasOtherReplicas({ table }: PlacementSnapshot, nodeId: string): boolean {
  return (table?.registrations ?? []).some(
    ({ memberId, partitions }) =>
      memberId !== nodeId && !PartitionSet.fromBytes(partitions).isEmpty,
  );
}
