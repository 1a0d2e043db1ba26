// Decides which transfers to attempt in a round, so that those that must wait cost no RPCs.
//
// An attempt takes a session with every partner of the partition, and most of the time it cannot
// succeed: a handoff waits for the new replicas to bootstrap, however long that takes. Asking them
// in every round would take the most from the machines that are already the slowest.
//
// A node therefore applies the rules of transfer.ts first to what it last heard of its partners,
// in a session or in the reports that heartbeats spread. It attempts only the transfers that would
// finish. No guarantee depends on that forecast: a transfer finishes only on the sessions of a
// single round.
import type { SyncResult } from "../anti_entropy/sync.ts";
import type { NodeContext } from "../context.ts";
import type { ReportTable } from "../heartbeat/report_table.ts";
import { PartitionSet } from "../placement/partition_set.ts";
import type { PartitionTransfer, Transfers } from "./transfer.ts";

/** How long handoffs that could finish wait for others, with which they would share sessions. */
const HANDOFF_BATCH_DELAY_MS = 10_000;

/** For each partition that is being transferred, the partners to sync it with in one round. */
export type SessionPlan = ReadonlyMap<number, { readonly partners: ReadonlySet<string> }>;

/** What this node last heard of a live peer. */
interface PartnerState {
  /** The peer's in-sync partitions, by its report and by the last session. Either may be newer. */
  reportedInSync: PartitionSet | undefined;
  sessionInSync: PartitionSet | undefined;
  hasSessionFailed: boolean;
  /** The partitions whose last repair the peer's full disk has refused. */
  readonly refused: Set<number>;
  lastSessionAt: number;
}

export class TransferScheduler {
  readonly #context: NodeContext;
  readonly #reports: ReportTable;
  /** By id. Empty while there is nothing to transfer. */
  #partners = new Map<string, PartnerState>();
  #batchStartedAt: number | undefined;

  constructor(context: NodeContext, reports: ReportTable) {
    this.#context = context;
    this.#reports = reports;
  }

  /** Returns a transfer as it would be after a round in which no partner has changed. */
  forecast(transfer: PartitionTransfer): PartitionTransfer {
    const { partition, partners } = transfer;
    const select = (matches: (partner: PartnerState) => boolean) =>
      new Set(
        [...partners].filter((id) => {
          const partner = this.#knownPartner(id);
          return partner !== undefined && matches(partner);
        }),
      );

    // If the report and the last session disagree, assume that the partner is in sync, so that an
    // attempt shows which is right. Otherwise an outdated session could block the transfer forever.
    const isInSync = ({ reportedInSync, sessionInSync }: PartnerState) =>
      reportedInSync?.has(partition) === true || sessionInSync?.has(partition) === true;
    const notInSync = select((partner) => !isInSync(partner));
    return {
      ...transfer,
      synced: select(isInSync),
      full: select(({ refused }) => refused.has(partition)),
      notInSync,
      merged: notInSync,
    };
  }

  /**
   * Chooses the partners to sync each transfer with in this round.
   *
   * A transfer that is expected to finish is synced with all the partners that it needs. One that
   * is blocked or postponed is synced only with the partners whose state is unknown.
   *
   * A blocked transfer is *stuck* unless it merely waits for a new replica's bootstrap. It is then
   * also synced with one known partner, in rotation. That moves as much of its data as possible,
   * and notices when a full disk has space again.
   */
  planSessions(
    transfers: Transfers,
    canFinish: (transfer: PartitionTransfer) => boolean,
  ): SessionPlan {
    this.#applyReports(transfers.size > 0 ? this.#context.placement.livePeers : []);
    const forecasts = [...transfers.values()].map((transfer) => this.forecast(transfer));
    const possible = forecasts.filter(canFinish);
    const blocked = forecasts.filter((forecast) => !canFinish(forecast));
    const stuck = blocked.filter((forecast) => !this.#awaitsBootstrap(forecast));
    const postponed = this.#handoffsToPostpone(possible, {
      expectsMore: stuck.length < blocked.length,
    });

    const plan = new Map<number, { partners: ReadonlySet<string> }>();
    const syncWith = (transfer: PartitionTransfer, isDue: (id: string) => boolean) =>
      plan.set(transfer.partition, { partners: new Set([...transfer.partners].filter(isDue)) });
    const isUnknown = (id: string) => this.#knownPartner(id) === undefined;
    const rotatingPartnerId = this.#leastRecentPartner(stuck);

    for (const forecast of possible) {
      // A session with a partner that is not in sync only confirms that it does not count towards
      // the majority. Skip such partners if the transfer can finish without that confirmation.
      const needsAllPartners = !canFinish({ ...forecast, notInSync: new Set() });
      syncWith(forecast, (id) => needsAllPartners || !forecast.notInSync.has(id));
    }
    for (const forecast of [...blocked, ...postponed]) {
      syncWith(forecast, isUnknown);
    }
    for (const forecast of stuck) {
      syncWith(forecast, (id) => isUnknown(id) || id === rotatingPartnerId);
    }
    return plan;
  }

  /** Records what the sessions of a round have shown, and which of the planned ones have failed. */
  recordRound(plan: SessionPlan, sessions: ReadonlyMap<string, SyncResult>): void {
    const plannedIds = new Set([...plan.values()].flatMap(({ partners }) => [...partners]));

    for (const [id, partner] of this.#partners) {
      const session = sessions.get(id);
      if (plannedIds.has(id)) {
        partner.hasSessionFailed = session === undefined;
        partner.lastSessionAt = performance.now();
      }
      if (session !== undefined) {
        const { refused } = partner;
        partner.sessionInSync = session.peerInSync;
        [...session.identical, ...session.reconciled].forEach((synced) => refused.delete(synced));
        session.refused.forEach((partition) => refused.add(partition));
      }
    }
  }

  /** Undefined for a peer that is down, has not been heard of, or whose last session has failed. */
  #knownPartner(id: string): PartnerState | undefined {
    const partner = this.#partners.get(id);
    const isHeardOf = (partner?.reportedInSync ?? partner?.sessionInSync) !== undefined;
    return isHeardOf && partner?.hasSessionFailed === false ? partner : undefined;
  }

  /**
   * Whether this is the handoff of a registered replica, and not of a fallback's sloppy writes.
   * Routine anti-entropy keeps spreading a replica's writes, so its handoff can wait without any
   * sessions. A fallback has no registration, and only its handoff delivers its writes.
   */
  #isReplicaHandoff({ partition }: PartitionTransfer): boolean {
    const { placement } = this.#context;
    return !placement.isAssigned(partition) && placement.states.registered.has(partition);
  }

  #awaitsBootstrap(forecast: PartitionTransfer): boolean {
    const { preferenceList, notInSync } = forecast;
    return this.#isReplicaHandoff(forecast) && preferenceList.some((id) => notInSync.has(id));
  }

  /**
   * Returns the handoffs to postpone because more are about to become possible. New replicas finish
   * their bootstraps a few partitions at a time. Starting the handoffs after each of those steps
   * would take sessions with all partners in almost every round.
   */
  #handoffsToPostpone(
    possible: PartitionTransfer[],
    { expectsMore }: { expectsMore: boolean },
  ): PartitionTransfer[] {
    const { states } = this.#context.placement;
    const handoffs = possible.filter(
      (transfer) => this.#isReplicaHandoff(transfer) && !states.isDraining(transfer.partition),
    );

    if (handoffs.length > 0 && expectsMore) {
      this.#batchStartedAt ??= performance.now();
      if (performance.now() - this.#batchStartedAt < HANDOFF_BATCH_DELAY_MS) {
        return handoffs;
      }
    }
    this.#batchStartedAt = undefined;
    return [];
  }

  #leastRecentPartner(transfers: PartitionTransfer[]): string | undefined {
    const ids = new Set(transfers.flatMap(({ partners }) => [...partners]));
    return [...this.#partners]
      .filter(([id]) => ids.has(id) && this.#knownPartner(id) !== undefined)
      .sort(([, a], [, b]) => a.lastSessionAt - b.lastSessionAt)[0]?.[0];
  }

  /** Reads the reports of these peers, and forgets all other peers. */
  #applyReports(peers: readonly { id: string }[]): void {
    const previous = this.#partners;
    this.#partners = new Map();

    for (const { id } of peers) {
      const report = this.#reports.get(id);
      this.#partners.set(id, {
        sessionInSync: undefined,
        hasSessionFailed: false,
        refused: new Set(),
        lastSessionAt: 0,
        ...previous.get(id),
        reportedInSync: report && PartitionSet.fromBytes(report.inSyncPartitions),
      });
    }
  }
}
