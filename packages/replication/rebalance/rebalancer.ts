// Rebalancing (Dynamo, section 4.9): moving partitions to the members that they are assigned to.
// Each node works on its own, without a leader or a plan.
//
// Bootstrap: a node first lists itself for the partition in the routing table, so that it receives
// all new writes, and then syncs with the other replicas to get the old ones. No write falls
// between the two steps. If much is missing, a bulk copy does most of that work first.
//
// Handoff: a node with data of a partition that is not assigned to it pushes the data to the
// assigned members, drains the partition, and deletes its data. This covers both the previous
// replicas after a membership change and the fallbacks of sloppy writes.
import { performance } from "@dnd/async";
import { assertInvariant } from "@dnd/store/replica";
import type { TransferSessions } from "../anti_entropy/planner.ts";
import type { CyclePlan } from "../anti_entropy/scheduler.ts";
import type { SyncResult } from "../anti_entropy/sync.ts";
import type { NodeContext } from "../context.ts";
import { ALL_PARTITIONS } from "../placement/partition_set.ts";
import {
  assess,
  type Attempt,
  beginAttempt,
  type Evidence,
  needsTransfer,
  statesIn,
} from "./attempt.ts";
import { BulkCopy } from "./bulk_copy.ts";
import { Purger } from "./purger.ts";
import type { BetweenCycles } from "./snapshot_transfer.ts";
import { count, decideTransfer, shouldDeferDrain, type Transfer } from "./transfer.ts";
import { TransferScheduler } from "./transfer_scheduler.ts";

/**
 * How likely a replica is to keep draining after new entries have spoiled its last cycle. If it
 * always stopped, two replicas that hand off the same partition could drain in alternate cycles:
 * each would accept writes and push them to the other, and neither would finish. If it never
 * stopped, it would be missing from write quorums for as long as its handoff is blocked.
 */
const DRAIN_AGAIN_PROBABILITY = 0.5;

export interface RebalancerOptions {
  /**
   * Called when this node has become the first in-sync replica of partitions that had none left,
   * before that is saved. `lost` counts those of which its own data was damaged or never complete,
   * so that keys may be missing. Must not reject.
   */
  onInitialize?: (partitionCounts: { total: number; lost: number }) => Promise<void>;
}

export class Rebalancer {
  /** The members whose silence kept a transfer from finishing in the last cycle. */
  blockingPeerIds: ReadonlySet<string> = new Set();
  readonly #context: NodeContext;
  readonly #options: RebalancerOptions;
  readonly #scheduler: TransferScheduler;
  readonly #copy: BulkCopy;
  readonly #purger: Purger;
  /**
   * The partitions that had no in-sync replica in the last cycle, and for which this node is to
   * become the first. The next cycle pulls their entries from all remaining replicas.
   */
  readonly #partitionsToMerge = new Set<number>();
  /** When each unfinished handoff could first have drained, by partition. */
  readonly #drainableSince = new Map<number, number>();

  constructor(context: NodeContext, options: RebalancerOptions & { betweenCycles: BetweenCycles }) {
    this.#context = context;
    this.#options = options;
    this.#scheduler = new TransferScheduler(context);
    this.#copy = new BulkCopy(context, options.betweenCycles);
    this.#purger = new Purger(context);
  }

  /** Resolves when no copy and no purge is running. */
  async idle(): Promise<void> {
    await Promise.all([this.#copy.idle(), this.#purger.idle()]);
  }

  /** Starts accepting writes for all partitions that are assigned to this node. */
  async startBootstraps(): Promise<void> {
    const { placement } = this.#context;
    const partitions = ALL_PARTITIONS.filter((partition) => placement.shouldReplicate(partition));
    // Cancel any handoff of these partitions, which may have been assigned back to this node.
    await this.#purger.cancel(partitions);
    placement.states.stopDraining(partitions);
    if (placement.transition("startBootstrap", partitions)) {
      await placement.save();
    }
  }

  /**
   * Starts a file copy if it is worthwhile. Call this before the cycle's repair sessions, which
   * would soon store too many records for this node to qualify.
   */
  considerFileCopy(signal: AbortSignal): Promise<void> {
    return this.#copy.files.startIfWorthwhile(signal);
  }

  /** Plans the transfers of the next cycle. A full disk postpones bootstraps that copy data. */
  planCycle(
    { canPull, signal }: Omit<CyclePlan, "transfers">,
    hasHeardFromAllPeers: boolean,
  ): CyclePlan<Attempt & TransferSessions> {
    const context = this.#context;
    const attempts = ALL_PARTITIONS.filter((partition) => needsTransfer(context, partition))
      .map((partition) => beginAttempt(context, partition))
      .filter(
        ({ partition, partnerIds }) =>
          canPull || partnerIds.length === 0 || !context.placement.isAssigned(partition),
      );

    const chosenPartners = this.#scheduler.planSessions(attempts, hasHeardFromAllPeers);
    const transfers = new Map<number, Attempt & TransferSessions>();
    for (const attempt of attempts) {
      const awaitsCopy = this.#copy.delaysSessionsOf(attempt.partition);
      const syncWith = new Set(awaitsCopy ? [] : chosenPartners.get(attempt.partition));
      const mergesSurvivors = this.#partitionsToMerge.has(attempt.partition);
      transfers.set(attempt.partition, { syncWith, mergesSurvivors, awaitsCopy, ...attempt });
    }
    return { transfers, canPull, signal };
  }

  /**
   * Finishes the transfers that a cycle of anti-entropy has made safe to finish.
   *
   * @returns whether any transfer finished
   */
  async finishTransfers(
    plan: CyclePlan<Attempt & TransferSessions>,
    sessions: ReadonlyMap<string, SyncResult>,
    hasHeardFromAllPeers: boolean,
  ): Promise<boolean> {
    const { map, placement } = this.#context;

    // Flush, so that the digests include every write that was accepted before the drain. Otherwise
    // a partition could look unchanged, and be released with a write that was never handed off.
    if (placement.states.draining.length > 0) {
      await map.writer.flush();
    }

    const attempts = [...plan.transfers.values()];
    const evidence = { stateOf: statesIn(this.#context, sessions), hasHeardFromAllPeers };
    const { bootstrapped, initialized, handedOff } = this.#decide(attempts, evidence);
    const lost = initialized.filter((partition) => !placement.states.isComplete(partition));
    this.#scheduler.recordCycle(plan, sessions);

    // Nothing may be awaited between the decisions and this release. A draining replica still
    // accepts `Repair`, so a peer could push an entry in between, count this node as an in-sync
    // replica, and release the partition itself while this node deletes the entry.
    const isFrozen = (partition: number) =>
      placement.states.isDraining(partition) &&
      plan.transfers.get(partition)?.digest === map.digests?.partitions[partition];
    assertInvariant(
      handedOff.every(isFrozen),
      "a replica accepts no write between its last sync and its purge",
    );
    placement.transition("release", handedOff);
    placement.transition("finishBootstrap", bootstrapped);
    if (initialized.length > 0) {
      await this.#options.onInitialize?.({ total: initialized.length, lost: lost.length });
    }
    if (handedOff.length > 0) {
      await this.#deleteReleased(handedOff, plan.signal);
    } else if (bootstrapped.length > 0) {
      await placement.save();
    }

    if (plan.canPull && !attempts.some(({ awaitsCopy }) => awaitsCopy)) {
      this.#copy.startIfWorthwhile(sessions, plan.signal);
    }

    const unfinished = attempts.filter(({ partition }) => needsTransfer(this.#context, partition));
    for (const partition of this.#drainableSince.keys()) {
      if (!needsTransfer(this.#context, partition)) {
        this.#drainableSince.delete(partition);
      }
    }
    this.blockingPeerIds = this.#scheduler.findBlockingPeers(unfinished, hasHeardFromAllPeers);
    return bootstrapped.length > 0 || handedOff.length > 0;
  }

  /** Decides each transfer, starts or stops its drain, and returns those that are complete. */
  #decide(attempts: Attempt[], evidence: Evidence) {
    const { placement } = this.#context;
    const bootstrapped: number[] = [];
    const initialized: number[] = [];
    const handedOff: number[] = [];
    this.#partitionsToMerge.clear();

    for (const attempt of attempts) {
      // Skip a partition that was reassigned during the cycle. The next cycle starts over.
      const { partition, assigned } = attempt;
      if (assigned !== placement.preferenceList(partition)) {
        continue;
      }

      const transfer = assess(this.#context, attempt, evidence);
      switch (decideTransfer(transfer)) {
        case "wait":
          placement.states.stopDraining([partition]);
          break;
        case "finish-bootstrap":
          assertInvariant(
            count(transfer, ["synced", "draining", "full"]) > 0,
            "only the first replica gets in sync without copying another",
          );
          bootstrapped.push(partition);
          break;
        case "merge-survivors":
          this.#partitionsToMerge.add(partition);
          break;
        case "initialize":
          bootstrapped.push(partition);
          initialized.push(partition);
          break;
        case "drain":
          this.#drainInTurn(partition, transfer);
          break;
        case "release":
          handedOff.push(partition);
          assertInvariant(
            assigned.some((id) => transfer.partners.get(id) === "synced"),
            "an assigned member has the data of a released replica",
          );
          break;
        case "start-over":
          if (Math.random() >= DRAIN_AGAIN_PROBABILITY) {
            placement.states.stopDraining([partition]);
          }
      }
    }
    return { bootstrapped, initialized, handedOff };
  }

  #drainInTurn(partition: number, transfer: Transfer): void {
    const { states } = this.#context.placement;
    const since = this.#drainableSince.getOrInsert(partition, performance.now());

    // Let a fallback drain at once. It counts in no quorum, so its drain delays no write.
    const isFallback = states.stateOf(partition) === "absent";
    if (isFallback || !shouldDeferDrain(transfer, performance.now() - since)) {
      states.startDraining([partition]);
    }
  }

  /** Saves the release of partitions, and then starts to delete their data. */
  async #deleteReleased(partitions: readonly number[], signal: AbortSignal): Promise<void> {
    const { placement } = this.#context;
    try {
      await placement.save();
      this.#purger.add(partitions, signal);
    } finally {
      placement.states.stopDraining(partitions);
    }
  }
}
