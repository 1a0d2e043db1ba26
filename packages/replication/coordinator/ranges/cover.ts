// Covering the partitions. Keys are partitioned by hash, so a list, a scan or a count needs every
// partition, and one member's *page* answers for all that it is in sync for. The coordinator
// collects pages until each partition has as many as the consistency level requires:
//
// 1. It reads its own page, whose end limits what the peers have to read. If it would not, the
//    second step does not wait for it.
// 2. It asks just enough peers for the rest, all at once. In a healthy cluster, that is all.
// 3. For each partition that still lacks pages, it waits as a read of one key would.
//
// Every member is asked for all the partitions, because a page that omits one counts as out of sync
// for it. Asking for fewer would wrongly shrink the quorum.
import { DndError } from "@dnd/api";
import { deliver, performance } from "@dnd/async";
import type { ReplicaStatus } from "@dnd/protocol";
import { type NodeContext, replicaOf } from "../../context.ts";
import { displayName, type Peer } from "../../peer.ts";
import { gatherResponses } from "../../peers/gather_responses.ts";
import { inSyncPartitionsOf } from "../../peers/remote_replica.ts";
import { ALL_PARTITIONS, type PartitionSet } from "../../placement/partition_set.ts";
import {
  type Consistency,
  majorityOf,
  needsQuorum,
  requiredResponses,
} from "../exchange/levels.ts";
import { exchange } from "../exchange/exchange.ts";
import { isQuorum } from "../exchange/tally.ts";

/** How long the coordinator waits for the members that it has chosen before it also asks others. */
const HEDGE_DELAY_MS = 250;

/** The same for background work, whose pages wait for the pacer of each member. */
const PACED_HEDGE_DELAY_MS = 1_000;

export interface Page {
  /** The partitions for which the member was in sync while it read the page. */
  covered: PartitionSet;
}

export type PageSource = { kind: "local" } | { kind: "remote"; peer: Peer };

interface CoverRequest<P extends Page> {
  /** The verb for error messages. */
  action: "list" | "scan" | "count";
  /** Reads the page of this node or of a peer. It may be repeated. */
  readPage(source: PageSource): Promise<P>;
  /** Whether a partition is needed. The pages so far may turn this false. Default: all are. */
  isNeeded?: (partition: number) => boolean;
  /** Asks every live member and returns all pages, for a caller that chooses. Default: false. */
  asksAll?: boolean;
  /** Whether the peers' pages would be the same after the local one. Default: false. */
  isConcurrent?: boolean;
}

export type MemberPage<P> = P & {
  memberId: string;
  /** The `changeCount` of the routing table before the page was requested. */
  askedAt: number;
};

interface AwaitedPages<P> {
  pages: MemberPage<P>[];
  isDegraded: boolean;
}

export interface Coverage<P> {
  /** The pages that decide at least one partition. */
  pages: readonly MemberPage<P>[];
  /** The pages that decide a partition, in the order of their arrival. */
  pagesOf(partition: number): readonly MemberPage<P>[];
  /** Whether any partition has settled for less than a majority. */
  isDegraded: boolean;
}

/**
 * Collects pages until they satisfy the consistency level for every needed partition.
 *
 * @throws {DndError} `not-ready` if a partition has no reachable in-sync replica, or
 *   `quorum-unavailable` if it has too few for a level that cannot degrade
 */
export function cover<P extends Page>(
  context: NodeContext,
  consistency: Consistency,
  request: CoverRequest<P>,
): Promise<Coverage<P>> {
  return new Cover(context, consistency, request).run();
}

/** Turns a member's response into a page. */
export function withCoverage<R extends { status?: ReplicaStatus | undefined }>(
  response: R,
): R & Page {
  return { ...response, covered: inSyncPartitionsOf(response) };
}

class Cover<P extends Page> {
  readonly #context: NodeContext;
  readonly #consistency: Consistency;
  readonly #request: CoverRequest<P>;
  /** The latest page, the request in flight and the latest error of each member, by its id. */
  readonly #pages = new Map<string, MemberPage<P>>();
  readonly #pending = new Map<string, Promise<MemberPage<P>>>();
  readonly #errors = new Map<string, Error>();

  constructor(context: NodeContext, consistency: Consistency, request: CoverRequest<P>) {
    this.#context = context;
    this.#consistency = consistency;
    this.#request = request;
  }

  async run(): Promise<Coverage<P>> {
    const { placement } = this.#context;
    const { asksAll = false, isConcurrent = false, isNeeded = () => true } = this.#request;
    const selfId = placement.self.id;
    if (!isConcurrent) {
      await this.#askFirst([selfId]);
    }
    const local = isConcurrent ? placement.states.inSync : this.#pages.get(selfId)?.covered;
    const peers = asksAll ? placement.livePeers : this.#choosePeers(local, isNeeded);
    const peerIds = peers.map(({ id }) => id);
    await this.#askFirst(isConcurrent ? [...peerIds, selfId] : peerIds);

    // Keep the pages of a partition once it is decided. During rebalancing, each release could
    // otherwise invalidate earlier pages, and the loop might never end.
    const byPartition: MemberPage<P>[][] = [];
    const deciding = new Set<MemberPage<P>>();
    // Most partitions have the same replicas as an earlier one, whose pages then suffice too.
    const sufficient = new Map<readonly string[], MemberPage<P>[]>();
    const degradedCases = new Set<string>();
    const caseOf = (partition: number, pages: MemberPage<P>[]) =>
      JSON.stringify([
        placement.routingTable.replicasOf(partition),
        pages.map((page) => page.memberId).sort(),
      ]);

    for (const partition of ALL_PARTITIONS) {
      if (!isNeeded(partition)) {
        continue;
      }
      const replicaIds = placement.routingTable.replicasOf(partition);
      const known = asksAll ? undefined : sufficient.get(replicaIds);
      if (known?.every((page) => this.#counts(page, partition)) === true) {
        byPartition[partition] = known;
        continue;
      }

      let pages = this.#pagesOf(partition);
      const isShort = !this.#suffice(partition, pages);
      // Settle for the same pages again if the same replicas are missing. Asking those again for
      // each of hundreds of partitions would take too long.
      if (isShort && !degradedCases.has(caseOf(partition, pages))) {
        const awaited = await this.#awaitPages(partition);
        pages = awaited.pages;
        if (awaited.isDegraded) {
          degradedCases.add(caseOf(partition, pages));
        }
      }
      byPartition[partition] = asksAll || this.#needsQuorum ? pages : pages.slice(0, 1);
      byPartition[partition].forEach((page) => deciding.add(page));
      if (!isShort) {
        sufficient.set(replicaIds, byPartition[partition]);
      }
    }
    const pagesOf = (partition: number) => byPartition[partition] ?? [];
    return { pages: [...deciding], pagesOf, isDegraded: degradedCases.size > 0 };
  }

  get #needsQuorum(): boolean {
    return needsQuorum(this.#consistency.level);
  }

  #requiredFor(partition: number): number {
    return requiredResponses(this.#context.placement, this.#consistency.level, partition);
  }

  #pagesOf(partition: number): MemberPage<P>[] {
    const replicaIds = this.#context.placement.routingTable.replicasOf(partition);
    return [...this.#pages.values()].filter(
      (page) => replicaIds.includes(page.memberId) && this.#counts(page, partition),
    );
  }

  /**
   * Whether a replica's page counts for a partition. One that was requested before a replica
   * released the partition does not: see `RoutingTable.wasReleasedSince`.
   */
  #counts(page: MemberPage<P>, partition: number): boolean {
    const { routingTable } = this.#context.placement;
    return page.covered.has(partition) && !routingTable.wasReleasedSince(partition, page.askedAt);
  }

  /** Whether pages are enough even if all the other replicas are in sync. */
  #suffice(partition: number, pages: readonly unknown[]): boolean {
    if (!this.#needsQuorum) {
      return pages.length > 0;
    }
    const possiblyInSync = this.#context.placement.routingTable.replicasOf(partition).length;
    return isQuorum({ inSync: pages.length, possiblyInSync }, this.#requiredFor(partition));
  }

  /**
   * Chooses few responsive peers that should complete the local page. Healthy peers come before
   * slow ones. Each coordinator starts with the peers that follow it, which spreads the load.
   */
  #choosePeers(local: PartitionSet | undefined, isNeeded: (partition: number) => boolean): Peer[] {
    const { placement, rpc } = this.#context;
    const { routingTable, self } = placement;
    const rankOf = (peer: Peer) =>
      2 * Number(rpc.to(peer).health === "slow") + Number(peer.id < self.id);
    const candidates = placement.livePeers
      .filter((peer) => rpc.to(peer).isResponsive && peer.isStalled !== true)
      .sort((a, b) => rankOf(a) - rankOf(b) || (a.id < b.id ? -1 : 1));

    const chosen: Peer[] = [];
    const seen = { withLocal: new Set<unknown>(), withoutLocal: new Set<unknown>() };
    for (const partition of ALL_PARTITIONS) {
      const replicaIds = routingTable.replicasOf(partition);
      const isLocal = local?.has(partition) === true;
      const alike = isLocal ? seen.withLocal : seen.withoutLocal;
      if (alike.has(replicaIds) || !isNeeded(partition)) {
        continue;
      }
      alike.add(replicaIds);

      const isReplica = ({ id }: Peer) => replicaIds.includes(id);
      const required = this.#needsQuorum
        ? Math.max(this.#requiredFor(partition), majorityOf(replicaIds.length))
        : 1;
      const expected = Number(isLocal) + chosen.filter(isReplica).length;
      if (expected < required) {
        const others = candidates.filter((peer) => isReplica(peer) && !chosen.includes(peer));
        chosen.push(...others.slice(0, required - expected));
      }
    }
    return chosen;
  }

  /** Requests pages, and waits for them until the hedge delay, or until their members go silent. */
  async #askFirst(memberIds: readonly string[]): Promise<void> {
    const isPaced = this.#context.priority === "paced";
    const hedgeAt = performance.now() + (isPaced ? PACED_HEDGE_DELAY_MS : HEDGE_DELAY_MS);
    const isAwaited = (id: string) =>
      this.#pending.has(id) && replicaOf(this.#context, id)?.isResponsive === true;

    await gatherResponses(
      memberIds.map((id) => this.#ask(id)),
      {
        isSufficient: () => false,
        shouldGiveUp: () => performance.now() > hedgeAt || !memberIds.some(isAwaited),
        signal: this.#consistency.signal,
      },
    );
  }

  /** Requests a member's page, unless a request is in flight. */
  #ask(memberId: string): Promise<MemberPage<P>> {
    return this.#pending.getOrInsertComputed(memberId, () =>
      this.#read(memberId).finally(() => this.#pending.delete(memberId)),
    );
  }

  async #read(memberId: string): Promise<MemberPage<P>> {
    const { placement } = this.#context;
    const askedAt = placement.routingTable.changeCount;
    const peer = placement.findPeer(memberId);
    try {
      const source: PageSource = peer === undefined ? { kind: "local" } : { kind: "remote", peer };
      const page = { ...(await this.#request.readPage(source)), memberId, askedAt };
      this.#pages.set(memberId, page);
      return page;
    } catch (error) {
      this.#errors.set(memberId, error as Error);
      throw error;
    }
  }

  /** Asks all replicas of a partition, and waits for as many pages as the level requires. */
  async #awaitPages(partition: number): Promise<AwaitedPages<P>> {
    const awaited = await (this.#needsQuorum
      ? this.#awaitQuorum(partition)
      : this.#awaitOne(partition));
    if (awaited.pages.length > 0) {
      return awaited;
    }

    const failures = this.#context.placement.livePeers.flatMap((peer) => {
      const error = this.#errors.get(peer.id);
      return error === undefined ? [] : `${displayName(peer)}: ${error.message}`;
    });
    const details = failures.length === 0 ? "" : ` (${failures.join("; ")})`;
    const reason = `no in-sync replica of partition ${partition} is reachable${details}`;
    throw new DndError("not-ready", `Cannot ${this.#request.action}: ${reason}`);
  }

  async #awaitQuorum(partition: number): Promise<AwaitedPages<P>> {
    const responseOf = async (id: string) => {
      const known = this.#pagesOf(partition).find(({ memberId }) => memberId === id);
      const page = known ?? (await this.#ask(id));
      return { page, isInSync: page.covered.has(partition) };
    };
    type Response = Awaited<ReturnType<typeof responseOf>>;
    const result = await exchange<Response>(this.#context, this.#consistency, {
      kind: "page",
      partition,
      required: this.#requiredFor(partition),
      send: (_replica, to, id) => deliver(responseOf(id), to),
      isHedged: false,
      alsoAwaits: undefined,
      awaitsIntentOn: undefined,
    });
    if (!result.isAccepted) {
      const reason = `no quorum for partition ${partition} (${result.shortfall})`;
      throw new DndError("quorum-unavailable", `Cannot ${this.#request.action}: ${reason}`);
    }
    const pages = result.responses.filter(({ isInSync }) => isInSync).map(({ page }) => page);
    return { pages, isDegraded: !result.reachedQuorum };
  }

  async #awaitOne(partition: number): Promise<AwaitedPages<P>> {
    const { placement } = this.#context;
    const members = [placement.self, ...placement.liveReplicas(partition)];
    const isCovering = ({ covered }: Page) => covered.has(partition);
    const pages = await gatherResponses(
      members.map(({ id }) => this.#ask(id)),
      { isSufficient: isCovering, signal: this.#consistency.signal },
    );
    return { pages: pages.filter(isCovering), isDegraded: false };
  }
}
