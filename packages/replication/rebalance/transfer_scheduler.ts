// Decides which transfers to attempt in a cycle, so that those that must wait cost no RPCs.
//
// An attempt takes a repair session with every partner of the partition, and most of the time it
// cannot succeed: a handoff waits for the new replicas to bootstrap, however long that takes.
// Asking them in every cycle would take the most from the machines that are already the slowest.
//
// A node therefore applies the rules of transfer.ts first to what it last heard of its partners,
// in a session or in the reports that heartbeats spread. It attempts only the transfers that would
// finish. No guarantee depends on that forecast: a transfer finishes only on the sessions of a
// single cycle.
import { performance } from "@dnd/async";
import type { CyclePlan } from "../anti_entropy/scheduler.ts";
import { type SyncResult, trackRefusals } from "../anti_entropy/sync.ts";
import type { NodeContext } from "../context.ts";
import { PartitionSet } from "../placement/partition_set.ts";
import { assess, type Attempt } from "./attempt.ts";
import { count, decideTransfer, type PartnerState, type Transfer } from "./transfer.ts";

/** How long ready handoffs wait for further ones, so that they can share repair sessions. */
const HANDOFF_BATCH_DELAY_MS = 10_000;

/** A transfer as it would be after a cycle in which no partner has changed. */
type Forecast = Transfer & Attempt;

/** What this node last heard of a live peer. */
interface PartnerNews {
  /** The in-sync partitions in the peer's report, which may be older or newer than the session. */
  reportedInSync: PartitionSet | undefined;
  lastSession: SyncResult | undefined;
  hasSessionFailed: boolean;
  /** The partitions whose last repair the peer's full disk has refused. */
  readonly refused: Set<number>;
  lastSessionAt: number;
}

export class TransferScheduler {
  readonly #context: NodeContext;
  /** The news of each live peer, by id. Empty while there is nothing to transfer. */
  #partners = new Map<string, PartnerNews>();
  #batchStartedAt: number | undefined;

  constructor(context: NodeContext) {
    this.#context = context;
  }

  /** Returns the ids of the members whose silence keeps these transfers from finishing. */
  findBlockingPeers(attempts: Attempt[], hasHeardFromAllPeers: boolean): Set<string> {
    const blocked = this.#forecast(attempts, hasHeardFromAllPeers).filter(isBlocked);
    const ids = blocked.flatMap(({ partners }) =>
      [...partners.keys()].filter((id) => partners.get(id) === "unknown"),
    );

    // If a partition has no known in-sync replica, list all peers. Initializing it requires a live
    // majority of the members, and a response from every live one.
    if (blocked.some((forecast) => count(forecast, ["synced", "full"]) === 0)) {
      ids.push(...this.#context.placement.peers.map(({ id }) => id));
    }
    return new Set(ids);
  }

  /**
   * Chooses the partners to sync each transfer with in this cycle.
   *
   * A transfer that is expected to finish is synced with all the partners that it needs. One that
   * is blocked or postponed is synced only with the partners whose state is unknown.
   *
   * A blocked transfer is *stuck* unless it merely waits for a new replica's bootstrap. It is then
   * also synced with one known partner, in rotation. That moves as much of its data as possible,
   * and notices when a full disk has space again.
   */
  planSessions(attempts: Attempt[], hasHeardFromAllPeers: boolean): Map<number, string[]> {
    this.#applyReports(attempts.length > 0 ? this.#context.placement.livePeers : []);
    const forecasts = this.#forecast(attempts, hasHeardFromAllPeers);
    const possible = forecasts.filter((forecast) => !isBlocked(forecast));
    const blocked = forecasts.filter(isBlocked);
    const stuck = blocked.filter((forecast) => !this.#awaitsBootstrap(forecast));
    const expectsMore = stuck.length < blocked.length;
    const postponed = this.#handoffsToPostpone(expectsMore ? possible : []);

    const plan = new Map<number, string[]>();
    const syncWith = ({ partition, partnerIds }: Forecast, isDue: (id: string) => boolean) =>
      plan.set(partition, partnerIds.filter(isDue));
    const isUnknown = (id: string) => this.#knownPartner(id) === undefined;
    const rotatingPartnerId = this.#leastRecentPartner(stuck);

    for (const forecast of possible) {
      // Skip the partners that are not in sync, if the transfer can finish without them. A session
      // would only confirm that they do not count towards the majority.
      const skipped = forecast.partnerIds.filter((id) => forecast.partners.get(id) === "merged");
      const partners = new Map(forecast.partners);
      skipped.forEach((id) => partners.set(id, "unknown"));
      const needsAllPartners = isBlocked({ ...forecast, partners });
      syncWith(forecast, (id) => needsAllPartners || !skipped.includes(id));
    }
    for (const forecast of [...blocked, ...postponed]) {
      syncWith(forecast, isUnknown);
    }
    for (const forecast of stuck) {
      syncWith(forecast, (id) => isUnknown(id) || id === rotatingPartnerId);
    }
    return plan;
  }

  /** Records what the sessions of a cycle have shown, and which of the planned ones have failed. */
  recordCycle({ transfers }: CyclePlan, sessions: ReadonlyMap<string, SyncResult>): void {
    const plannedIds = new Set(transfers.values().flatMap(({ syncWith }) => syncWith));

    for (const [id, partner] of this.#partners) {
      const session = sessions.get(id);
      if (plannedIds.has(id)) {
        partner.hasSessionFailed = session === undefined;
        partner.lastSessionAt = performance.now();
      }
      if (session !== undefined) {
        partner.lastSession = session;
        trackRefusals(partner.refused, session);
      }
    }
  }

  #forecast(attempts: Attempt[], hasHeardFromAllPeers: boolean): Forecast[] {
    const evidence = { stateOf: this.#expectedState.bind(this), hasHeardFromAllPeers };
    // Use `Object.assign`, because a spread is too slow for hundreds of partitions in every cycle.
    return attempts.map((attempt) =>
      Object.assign(assess(this.#context, attempt, evidence), attempt),
    );
  }

  #expectedState(id: string, partition: number): PartnerState {
    const partner = this.#knownPartner(id);
    if (partner === undefined) {
      return "unknown";
    }

    // If the report and the last session disagree, assume that the partner is in sync, so that an
    // attempt shows which is right. Otherwise an outdated session could block the transfer forever.
    const { reportedInSync, lastSession, refused } = partner;
    if (reportedInSync?.has(partition) || lastSession?.outcomes[partition]?.isPeerInSync) {
      return refused.has(partition) ? "full" : "synced";
    }
    return "merged";
  }

  /** Returns a peer's news, unless it is down or not heard of, or its last session has failed. */
  #knownPartner(id: string): PartnerNews | undefined {
    const partner = this.#partners.get(id);
    const isHeardOf = (partner?.reportedInSync ?? partner?.lastSession) !== undefined;
    return isHeardOf && partner?.hasSessionFailed === false ? partner : undefined;
  }

  /**
   * Whether this is the handoff of a registered replica, and not of a fallback's sloppy writes.
   * Routine anti-entropy keeps spreading a replica's writes, so its handoff can wait without any
   * sessions. A fallback has no registration, and only its handoff delivers its writes.
   */
  #isReplicaHandoff({ partition }: Forecast): boolean {
    const { placement } = this.#context;
    return !placement.isAssigned(partition) && placement.states.stateOf(partition) !== "absent";
  }

  #awaitsBootstrap(forecast: Forecast): boolean {
    const { assigned, partners } = forecast;
    return this.#isReplicaHandoff(forecast) && assigned.some((id) => partners.get(id) === "merged");
  }

  /**
   * Returns the handoffs to postpone because more are about to become possible. New replicas finish
   * their bootstraps a few partitions at a time. Starting the handoffs after each of those steps
   * would take sessions with all partners in almost every cycle.
   */
  #handoffsToPostpone(possible: Forecast[]): Forecast[] {
    const { states } = this.#context.placement;
    const handoffs = possible.filter(
      (transfer) => this.#isReplicaHandoff(transfer) && !states.isDraining(transfer.partition),
    );

    if (handoffs.length > 0) {
      this.#batchStartedAt ??= performance.now();
      if (performance.now() - this.#batchStartedAt < HANDOFF_BATCH_DELAY_MS) {
        return handoffs;
      }
    }
    this.#batchStartedAt = undefined;
    return [];
  }

  #leastRecentPartner(transfers: Forecast[]): string | undefined {
    const ids = new Set(transfers.flatMap(({ partnerIds }) => partnerIds));
    return [...this.#partners]
      .filter(([id]) => ids.has(id) && this.#knownPartner(id) !== undefined)
      .sort(([, a], [, b]) => a.lastSessionAt - b.lastSessionAt)[0]?.[0];
  }

  /** Reads the reports of these peers, and forgets all other peers. */
  #applyReports(peers: readonly { id: string }[]): void {
    const previous = this.#partners;
    this.#partners = new Map();

    for (const { id } of peers) {
      const report = this.#context.reports.get(id);
      this.#partners.set(id, {
        lastSession: undefined,
        hasSessionFailed: false,
        refused: new Set(),
        lastSessionAt: 0,
        ...previous.get(id),
        reportedInSync: report && PartitionSet.fromBytes(report.inSyncPartitions),
      });
    }
  }
}

function isBlocked(transfer: Transfer): boolean {
  const decision = decideTransfer(transfer);
  return decision === "wait" || decision === "merge-survivors";
}
