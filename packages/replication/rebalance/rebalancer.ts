// Rebalancing (Dynamo, section 4.9): moving partitions to the members that they are assigned to.
// Each node works on its own, without a leader or a plan.
//
// Bootstrap: a node first lists itself for the partition in the routing table, so that it receives
// all new writes, and then syncs with the other replicas to get the old ones. No write falls
// between the two steps.
//
// Handoff: a node with data of a partition that is not assigned to it pushes the data to the
// assigned members, drains the partition, and deletes its copy. This covers both the previous
// replicas after a membership change and the fallbacks of sloppy writes.
import { BUCKETS_PER_PARTITION, type KeyVersion } from "@dnd/protocol";
import { assertInvariant } from "@dnd/store/replica";
import type { SyncResult } from "../anti_entropy/sync.ts";
import type { NodeContext } from "../context.ts";
import type { ReportTable } from "../heartbeat/report_table.ts";
import { ALL_PARTITIONS } from "../placement/partition_set.ts";
import {
  beginTransfer,
  canInitialize,
  canRelease,
  hasMergedSurvivors,
  hasSyncedWithMajority,
  needsTransfer,
  type PartitionTransfer,
  recordSessions,
  type Transfers,
} from "./transfer.ts";
import { type SessionPlan, TransferScheduler } from "./transfer_scheduler.ts";

const PURGE_BATCH_SIZE = 500;

/**
 * How likely a replica is to keep draining after new entries have spoiled its last round. If it
 * always stopped, two replicas that hand off the same partition could drain in alternate rounds:
 * each would accept writes and push them to the other, and neither would finish. If it never
 * stopped, it would be missing from write quorums for as long as its handoff is blocked.
 */
const DRAIN_AGAIN_PROBABILITY = 0.5;

interface PeerKnowledge {
  /** Whether discovery is over and every live peer has responded, so no replica is unknown. */
  hasHeardFromAllPeers: boolean;
}

interface RoundPlan {
  /** All unfinished transfers, including those that have to wait. */
  transfers: Transfers;
  sessionPlan: SessionPlan;
}

interface RoundOutcome extends PeerKnowledge {
  /** The results of the round's anti-entropy sessions, by peer id. */
  sessions: ReadonlyMap<string, SyncResult>;
  /** Interrupts the deletion of released data, which a later handoff then completes. */
  signal: AbortSignal;
}

export interface RebalancerOptions {
  /**
   * Called when this node has become the first in-sync replica of some partitions, before that is
   * saved. `damaged` counts those in which it has lost data that no replica could restore. Must not
   * reject.
   */
  onInitialize?: (partitionCounts: { total: number; damaged: number }) => Promise<void>;
}

export class Rebalancer {
  readonly #context: NodeContext;
  readonly #options: RebalancerOptions;
  readonly #scheduler: TransferScheduler;
  #blockingPeerIds: ReadonlySet<string> = new Set();
  #partitionsToInitialize: ReadonlySet<number> = new Set();

  constructor(context: NodeContext, reports: ReportTable, options: RebalancerOptions) {
    this.#context = context;
    this.#options = options;
    this.#scheduler = new TransferScheduler(context, reports);
  }

  /**
   * The partitions that had no in-sync replica in the last round, and that this node initializes.
   */
  get partitionsToInitialize(): ReadonlySet<number> {
    return this.#partitionsToInitialize;
  }

  /** The members whose silence kept a transfer from finishing in the last round. */
  get blockingPeerIds(): ReadonlySet<string> {
    return this.#blockingPeerIds;
  }

  /** Starts accepting writes for all partitions that are assigned to this node. */
  async startBootstraps(): Promise<void> {
    const { placement } = this.#context;
    if (placement.replicationFactor === undefined) {
      return;
    }

    const partitions = ALL_PARTITIONS.filter((partition) => placement.shouldReplicate(partition));
    // A partition may have become this node's responsibility again during its handoff.
    placement.states.stopDraining(partitions);
    if (placement.transition("startBootstrap", partitions)) {
      await placement.save();
    }
  }

  /** Plans the transfers of the next round. A full disk postpones bootstraps that copy data. */
  planTransfers({ canPull, ...knowledge }: PeerKnowledge & { canPull: boolean }): RoundPlan {
    const context = this.#context;
    const possible = ALL_PARTITIONS.filter((partition) => needsTransfer(context, partition))
      .map((partition) => beginTransfer(context, partition))
      .filter(
        ({ partition, partners }) =>
          canPull || partners.size === 0 || !context.placement.isAssigned(partition),
      );

    const transfers = new Map(possible.map((transfer) => [transfer.partition, transfer]));
    const canFinish = (transfer: PartitionTransfer) => this.#canFinish(transfer, knowledge);
    return { transfers, sessionPlan: this.#scheduler.planSessions(transfers, canFinish) };
  }

  /**
   * Finishes the transfers that a round of anti-entropy has made safe to finish.
   *
   * @returns whether any transfer finished
   */
  async finishTransfers(
    { transfers, sessionPlan }: RoundPlan,
    outcome: RoundOutcome,
  ): Promise<boolean> {
    const { map, placement } = this.#context;

    // On a slow disk, a write that was accepted before the drain may not be in the digests yet.
    if (placement.states.draining.length > 0) {
      await map.writer.flush();
    }

    const bootstrapped: number[] = [];
    const handedOff: number[] = [];
    recordSessions(transfers, outcome.sessions, map.epoch);
    this.#scheduler.recordRound(sessionPlan, outcome.sessions);

    for (const [partition, transfer] of transfers) {
      // If the partition was reassigned during the round, the next round starts over.
      if (transfer.preferenceList !== placement.preferenceList(partition)) {
        continue;
      }

      const wasDraining = placement.states.isDraining(partition);
      placement.states.stopDraining([partition]);
      if (!this.#canFinish(transfer, outcome)) {
        continue;
      }

      // A handoff ends only after a round in which no write arrived, so it takes a second round,
      // with the partition drained. If a write still gets in, the handoff starts over.
      if (placement.isAssigned(partition)) {
        bootstrapped.push(partition);
      } else if (!wasDraining) {
        placement.states.startDraining([partition]);
      } else if (map.digests?.partitions[partition] === transfer.digest) {
        // A write accepted from here on would be deleted with the rest.
        placement.states.startDraining([partition]);
        handedOff.push(partition);
      } else if (Math.random() < DRAIN_AGAIN_PROBABILITY) {
        placement.states.startDraining([partition]);
      }
    }

    const initializable = [...transfers.values()].filter((transfer) =>
      canInitialize(placement, transfer),
    );
    this.#partitionsToInitialize = new Set(initializable.map(({ partition }) => partition));
    const initialized = bootstrapped.filter((partition) =>
      this.#partitionsToInitialize.has(partition),
    );
    const damaged = initialized.filter((partition) => placement.states.isDamaged(partition));

    for (const partition of bootstrapped) {
      const hasSource =
        this.#partitionsToInitialize.has(partition) || transfers.get(partition)?.synced.size !== 0;
      assertInvariant(hasSource, "only the first replica gets in sync without copying another");
    }
    for (const partition of handedOff) {
      const { synced, full, digest } = transfers.get(partition) as PartitionTransfer;
      const hasAssignedCopy = placement
        .preferenceList(partition)
        .some((id) => synced.has(id) && !full.has(id));
      assertInvariant(hasAssignedCopy, "an assigned member has the data of a released replica");
      assertInvariant(
        digest !== undefined && digest === map.digests?.partitions[partition],
        "a released replica has no write that came after its last sync",
      );
      assertInvariant(
        placement.states.isDraining(partition),
        "a replica accepts no write between its last sync and its release",
      );
    }

    // Nothing may be awaited between the comparison of the digests above and this release. A
    // draining replica still accepts `Repair`, so a peer could push an entry in between, count this
    // node as an in-sync copy of it, and release its own copy while this node deletes the entry.
    placement.transition("release", handedOff);
    placement.transition("finishBootstrap", bootstrapped);
    if (initialized.length > 0) {
      await this.#options.onInitialize?.({ total: initialized.length, damaged: damaged.length });
    }
    if (handedOff.length > 0) {
      await this.#deleteReleased(handedOff, outcome.signal);
    } else if (bootstrapped.length > 0) {
      await placement.save();
    }

    this.#blockingPeerIds = this.#findBlockingPeers(transfers, outcome);
    return bootstrapped.length > 0 || handedOff.length > 0;
  }

  #canFinish(transfer: PartitionTransfer, { hasHeardFromAllPeers }: PeerKnowledge): boolean {
    const { placement } = this.#context;
    if (!placement.isAssigned(transfer.partition)) {
      return canRelease(placement, transfer);
    }
    const isFirstReplica = hasHeardFromAllPeers && canInitialize(placement, transfer);
    return isFirstReplica
      ? hasMergedSurvivors(placement, transfer)
      : hasSyncedWithMajority(placement, transfer);
  }

  /** Saves the release of partitions, and then deletes their data. */
  async #deleteReleased(partitions: readonly number[], signal: AbortSignal): Promise<void> {
    const { placement } = this.#context;
    try {
      await placement.save();
      for (const partition of partitions) {
        signal.throwIfAborted();
        await this.#purge(partition);
        placement.states.stopDraining([partition]);
      }
    } finally {
      placement.states.stopDraining(partitions);
    }
  }

  async #purge(partition: number): Promise<void> {
    const { map } = this.#context;
    const fromBucket = partition * BUCKETS_PER_PARTITION;
    const toBucket = fromBucket + BUCKETS_PER_PARTITION;

    const batch: KeyVersion[] = [];
    for await (const keyVersion of map.reader.scanHeaders(fromBucket, toBucket)) {
      batch.push(keyVersion);
      if (batch.length >= PURGE_BATCH_SIZE) {
        await map.purge(batch.splice(0));
      }
    }
    await map.purge(batch);
  }

  #findBlockingPeers(transfers: Transfers, outcome: RoundOutcome): Set<string> {
    const blocked = [...transfers.values()]
      .filter(({ partition }) => needsTransfer(this.#context, partition))
      .map((transfer) => this.#scheduler.forecast(transfer))
      .filter((forecast) => !this.#canFinish(forecast, outcome));

    const ids = blocked.flatMap(({ partners, synced, notInSync }) =>
      [...partners].filter((id) => !synced.has(id) && !notInSync.has(id)),
    );
    // Initializing a partition that has no in-sync replica depends on all members.
    if (blocked.some(({ synced }) => synced.size === 0)) {
      ids.push(...this.#context.placement.peers.map(({ id }) => id));
    }
    return new Set(ids);
  }
}
