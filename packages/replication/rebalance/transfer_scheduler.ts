// Decides which transfers to attempt in a round, so that those that must wait cost no RPCs.
//
// An attempt takes a session with every partner of the partition, and most of the time it cannot
// succeed: a handoff waits for the new replicas to bootstrap, however long that takes. Asking them
// in every round would take the most from the machines that are already the slowest.
//
// A node therefore remembers what each partner last reported, and applies the rules of transfer.ts
// to those reports first. It attempts only the transfers that would finish. A node that has
// finished its bootstraps announces that to the other replicas, which updates their reports.
//
// No guarantee depends on a report. A transfer finishes only on the sessions of a single round.
import type { SyncResult } from "../anti_entropy/sync.ts";
import type { NodeContext } from "../context.ts";
import type { PartitionSet } from "../placement/partition_set.ts";
import type { PartitionTransfer, Transfers } from "./transfer.ts";

/** How long handoffs that could finish wait for others, with which they would share sessions. */
const HANDOFF_BATCH_DELAY_MS = 5_000;

/** For each partition that is being transferred, the partners to sync it with in one round. */
export type SessionPlan = ReadonlyMap<number, { readonly partners: ReadonlySet<string> }>;

interface PartnerReport {
  readonly inSync: PartitionSet;
  /** The partitions whose last repair the partner's full disk has refused. */
  readonly refused: ReadonlySet<number>;
}

export class TransferScheduler {
  readonly #context: NodeContext;
  /** The live partners whose last session has succeeded, the least recent one first. */
  readonly #reports = new Map<string, PartnerReport>();
  /** These are kept apart until the next round, or an older session could overwrite them. */
  readonly #announcements = new Map<string, PartitionSet>();
  /** The peers that have yet to hear of this node's finished bootstraps. */
  readonly #uninformedIds = new Set<string>();
  #batchStartedAt: number | undefined;

  constructor(context: NodeContext) {
    this.#context = context;
  }

  /** Returns a transfer as it would be after a round in which each partner repeats its report. */
  forecast(transfer: PartitionTransfer): PartitionTransfer {
    const { partition, partners } = transfer;
    const select = (matches: (report: PartnerReport) => boolean) =>
      new Set(
        [...partners].filter((id) => {
          const report = this.#reports.get(id);
          return report !== undefined && matches(report);
        }),
      );

    const notInSync = select(({ inSync }) => !inSync.has(partition));
    return {
      ...transfer,
      synced: select(({ inSync }) => inSync.has(partition)),
      full: select(({ refused }) => refused.has(partition)),
      notInSync,
      merged: notInSync,
    };
  }

  /**
   * Plans a round. A transfer that has to wait is synced only with the partners that have no
   * report, and with one other, in turn. That makes up for a lost announcement, notices a disk that
   * has space again, and moves the data of a transfer that stays blocked.
   */
  planSessions(
    transfers: Transfers,
    canFinish: (transfer: PartitionTransfer) => boolean,
  ): SessionPlan {
    this.#updateReports({ hasTransfers: transfers.size > 0 });
    const forecasts = [...transfers.values()].map((transfer) => this.forecast(transfer));
    const blocked = forecasts.filter((forecast) => !canFinish(forecast));
    const waiting = [...blocked, ...this.#holdHandoffs(forecasts.filter(canFinish), blocked)];

    const awaitedIds = new Set(waiting.flatMap(({ partners }) => [...partners]));
    const turnId = [...this.#reports.keys()].find((id) => awaitedIds.has(id));
    const isDue = (id: string) => id === turnId || !this.#reports.has(id);

    const plan = new Map<number, { partners: ReadonlySet<string> }>(transfers);
    for (const { partition, partners } of waiting) {
      plan.set(partition, { partners: new Set([...partners].filter(isDue)) });
    }
    return plan;
  }

  /** Takes the reports from the sessions of a round. A partner whose session failed has none. */
  recordRound(plan: SessionPlan, sessions: ReadonlyMap<string, SyncResult>): void {
    const plannedIds = new Set([...plan.values()].flatMap(({ partners }) => [...partners]));

    for (const id of plannedIds) {
      const refused = new Set(this.#reports.get(id)?.refused);
      const session = sessions.get(id);
      this.#reports.delete(id);
      if (session !== undefined) {
        [...session.identical, ...session.reconciled].forEach((synced) => refused.delete(synced));
        session.refused.forEach((partition) => refused.add(partition));
        this.#reports.set(id, { inSync: session.peerInSync, refused });
      }
    }
  }

  /** Only the replicas of a partition get its announcements, so a new replica must ask afresh. */
  bootstrapsStarted(): void {
    this.#reports.clear();
  }

  /** Includes the other replicas of these partitions in the next {@linkcode announce}. */
  bootstrapsFinished(partitions: readonly number[]): void {
    const { routingTable } = this.#context.placement;
    for (const id of partitions.flatMap((partition) => routingTable.replicasOf(partition))) {
      this.#uninformedIds.add(id);
    }
  }

  /** Sends the announcements that are due, in the background. */
  announce(signal: AbortSignal): void {
    const { placement, rpc } = this.#context;
    const recipients = placement.livePeers.filter(({ id }) => this.#uninformedIds.has(id));
    this.#uninformedIds.clear();

    for (const peer of recipients) {
      const request = {
        memberId: placement.self.id,
        inSyncPartitions: placement.states.inSync.toBytes(),
      };
      // The circuit breaker records a failure, and the next round tries again.
      rpc
        .to(peer)
        .call("AnnounceInSync", request, signal)
        .catch(() => this.#uninformedIds.add(peer.id));
    }
  }

  /** Handles a peer's announcement. */
  recordAnnouncement(memberId: string, inSync: PartitionSet): void {
    if (this.#context.placement.findPeer(memberId) !== undefined) {
      this.#announcements.set(memberId, inSync);
    }
  }

  /**
   * Returns the handoffs to postpone because more are about to become possible. New replicas finish
   * one after another, and a handoff after each would sync with all partners as often as polling.
   */
  #holdHandoffs(possible: PartitionTransfer[], blocked: PartitionTransfer[]): PartitionTransfer[] {
    const { placement } = this.#context;
    const isNewHandoff = ({ partition }: PartitionTransfer) =>
      !placement.isAssigned(partition) && !placement.states.isDraining(partition);
    const awaitsBootstrap = ({ preferenceList, notInSync }: PartitionTransfer) =>
      preferenceList.some((id) => notInSync.has(id));

    const handoffs = possible.filter(isNewHandoff);
    if (handoffs.length > 0 && blocked.filter(isNewHandoff).some(awaitsBootstrap)) {
      this.#batchStartedAt ??= performance.now();
      if (performance.now() - this.#batchStartedAt < HANDOFF_BATCH_DELAY_MS) {
        return handoffs;
      }
    }
    this.#batchStartedAt = undefined;
    return [];
  }

  #updateReports({ hasTransfers }: { hasTransfers: boolean }): void {
    const liveIds = new Set(this.#context.placement.livePeers.map(({ id }) => id));

    for (const [id, report] of this.#reports) {
      if (hasTransfers && liveIds.has(id)) {
        this.#reports.set(id, { ...report, inSync: this.#announcements.get(id) ?? report.inSync });
      } else {
        this.#reports.delete(id);
      }
    }
    this.#announcements.clear();
  }
}
