// A saved placement claims that this node's store is in sync for some partitions. That is true
// only of the node and the store that it was saved with, so it is sealed with their ids and a
// checksum. In addition, the seal records the store's commit number, and the store records the
// seal's sequence number. If either is restored from an older copy, the other reveals that.
import {
  decode,
  encodeUnchecked,
  type PlacementSnapshot,
  type SealedSnapshot,
} from "@dnd/protocol";
import type { VersionedMap } from "@dnd/store";
import { isSameOrLaterId, prependChecksum, verifyChecksum } from "@dnd/store/replica";
import { ALL_PARTITIONS, PartitionSet } from "./partition_set.ts";
import type { PlacementOptions } from "./placement.ts";

/**
 * Why a node that starts from a saved placement is not in sync for any partition:
 *
 * - `corrupted`: the saved placement's checksum is wrong
 * - `outdated`: a newer placement has been saved
 * - `other-node`: the placement was saved under another node id
 * - `store-unflushed`: the store was running without fsync, and was not closed
 * - `store-damaged`: the store has lost data, or was replaced by another one or an older copy
 */
export type SealProblem =
  "corrupted" | "outdated" | "other-node" | "store-unflushed" | "store-damaged";

export interface SealOptions extends PlacementOptions {
  /**
   * The last value of `Replicator.seal.storeId`, kept apart from the saved placement. It reveals
   * the loss of the store even if the saved placement is lost too.
   */
  storeId?: string | undefined;
  /**
   * Whether the caller does not know which cluster the saved placement is from, as after a crash
   * during `Membership.join`. A node whose saved placement has peers must then join again. Default:
   * false.
   */
  lacksClusterId?: boolean;
}

/** Verifies the saved placement that a node starts from, and seals those that it saves. */
export class PlacementSeal {
  readonly problem: SealProblem | undefined;
  /**
   * The options for a `Placement`. Their saved placement is unsealed, and lists no partition as in
   * sync if the verification has found a problem.
   */
  readonly placementOptions: PlacementOptions;
  /** The partitions that have lost their in-sync state, although the store is not damaged. */
  readonly unconfirmedPartitions: readonly number[] = [];
  /**
   * The id of the store when the placement was last saved. A store that loses data takes a new id,
   * but this keeps the old one until a saved placement records the loss, so that a crash cannot
   * hide it.
   */
  storeId: string;
  readonly #options: PlacementOptions;
  readonly #map: Pick<VersionedMap, "witness">;
  #sequence: number;
  #expectsPeers = false;

  constructor(map: Pick<VersionedMap, "witness">, options: SealOptions) {
    this.#map = map;
    this.#options = options;

    const payload = options.savedPlacement && verifyChecksum(Buffer.from(options.savedPlacement));
    const sealed = payload && decode("SealedSnapshot", payload);
    const placement = decode("PlacementSnapshot", sealed?.snapshot ?? new Uint8Array());
    const { id } = map.witness.position;
    this.storeId = sealed?.storeId ?? options.storeId ?? id;
    const isStoreLost = !isSameOrLaterId(id, this.storeId);

    if (sealed !== undefined) {
      this.problem = this.#findProblem(sealed);
      this.#expectsPeers = sealed.expectsPeers;

      const hadPeers = hasOtherReplicas(placement, sealed.nodeId);
      if (sealed.nodeId !== options.self.id || (hadPeers && options.lacksClusterId === true)) {
        // Discard the routing table. Quorums would wait forever for the replicas of this node's
        // old id, or of a cluster that it does not join after all.
        this.#expectsPeers ||= hadPeers;
        placement.table = undefined;
      }
    } else if (options.savedPlacement !== undefined) {
      this.problem = "corrupted";
    } else if (isStoreLost) {
      this.problem = "store-damaged";
    }

    if (this.problem === "outdated" || this.problem === "store-unflushed") {
      this.unconfirmedPartitions = PartitionSet.fromBytes(placement.inSyncPartitions).toArray();
    }
    if (this.problem !== undefined) {
      placement.inSyncPartitions = new Uint8Array();
    }
    if (isStoreLost || this.problem === "store-damaged") {
      placement.damagedPartitions = PartitionSet.of(ALL_PARTITIONS).toBytes();
      placement.copyCursors = [];
    }

    this.#sequence = Math.max(sealed?.sequence ?? 0, map.witness.position.snapshot);
    this.placementOptions = {
      ...options,
      savedPlacement: encodeUnchecked("PlacementSnapshot", placement),
      savePlacement: (unsealed) => this.#save(unsealed),
    };
  }

  /** Whether a discarded routing table had peers, and this node has not met any since. */
  get expectsPeers(): boolean {
    this.#expectsPeers &&= this.#options.peers().length === 0;
    return this.#expectsPeers;
  }

  #findProblem(sealed: SealedSnapshot): SealProblem | undefined {
    const { id, commit, snapshot: latestSequence } = this.#map.witness.position;
    const isSameStore = sealed.storeId === id && sealed.storeCommit <= commit;

    if (sealed.sequence < latestSequence) {
      return "outdated";
    }
    if (!isSameStore) {
      const isLaterGeneration = id !== sealed.storeId && isSameOrLaterId(id, sealed.storeId);
      return isLaterGeneration ? "store-unflushed" : "store-damaged";
    }
    return sealed.nodeId === this.#options.self.id ? undefined : "other-node";
  }

  async #save(placement: Uint8Array): Promise<void> {
    const { witness } = this.#map;
    const sequence = ++this.#sequence;
    const { id: storeId, commit: storeCommit } = witness.position;
    const sealed = encodeUnchecked("SealedSnapshot", {
      snapshot: placement,
      sequence,
      nodeId: this.#options.self.id,
      storeId,
      storeCommit,
      expectsPeers: this.expectsPeers,
    });

    await this.#options.savePlacement(prependChecksum(sealed));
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
