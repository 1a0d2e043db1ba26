// Automatic re-replication. A member that has been down for long enough is removed from the
// cluster, and rebalancing then restores the replicas that it had. Dynamo leaves this to an
// operator (section 4.8.1), because most outages are transient; the delay serves the same purpose.
//
// Every node runs the same checks, and removing a member twice is harmless, so no leader is needed.
// A member is removed only if
//
// - a majority of the members is reachable, so that at most one side of a network partition acts;
// - the time is confirmed, like for every other step that cannot be undone;
// - enough members are reachable to restore the replication factor;
// - each of its partitions has a reachable in-sync majority, which has every quorum write.
//
// A replacement can stay blocked for days, so the checks run first on the members' reports, which
// cost no RPC. Reports may be outdated, so once the checks pass, they are repeated on a *census*:
// the in-sync partitions that each member states when it is asked now.
//
// A registration is *orphaned* if gossip does not know its member. It is left over from a departure
// whose tombstone the routing table has evicted, and would count in quorums as a replica that never
// responds. It is cleared under only the two majority rules above.
import type { Issue } from "@dnd/api";
import { performance } from "@dnd/async";
import type { NodeContext } from "../context.ts";
import type { Heartbeats } from "../heartbeat/heartbeats.ts";
import { displayName, type Peer } from "../peer.ts";
import { fetchStatuses, toMemberReplicas } from "../peers/peer_status.ts";
import type { PartitionSet } from "../placement/partition_set.ts";

/** How often a blocked replacement is checked again. */
const RECHECK_INTERVAL_MS = 2_000;

/** A registration is orphaned once its member is unknown for this long. Gossip takes seconds. */
const ORPHANED_AFTER_MS = 60_000;

/** Options of automatic re-replication. */
export interface ReplacementOptions {
  /** How long a member must be down without interruption, in milliseconds. */
  afterMs: number;
  /**
   * Removes the member from the cluster's membership. Each node must then call
   * `Membership.memberRemoved`. If this rejects, it is called again later.
   */
  removeMember(member: Peer): Promise<void>;
}

/** The partitions for which each reachable member is in sync, by member id. */
type Census = ReadonlyMap<string, { inSync: PartitionSet }>;

export class ReplacementMonitor {
  readonly #context: NodeContext;
  readonly #heartbeats: Pick<Heartbeats, "reachableMembers">;
  readonly #options: ReplacementOptions | undefined;
  /** When this process saw each member go down. It is not saved, so a restart resets the timers. */
  readonly #downSince = new Map<string, number>();
  /** Since when each registration has been without a known member. */
  #unknownSince = new Map<string, number>();
  /** Why each overdue member has not been replaced. */
  readonly #blockedBy = new Map<string, string>();
  #hadMajority = true;
  #nextCheckAt = 0;

  /** @param options without them, only orphaned registrations are cleared */
  constructor(
    context: NodeContext,
    heartbeats: Pick<Heartbeats, "reachableMembers">,
    options: ReplacementOptions | undefined,
  ) {
    this.#context = context;
    this.#heartbeats = heartbeats;
    this.#options = options;
  }

  get issues(): Issue[] {
    return this.#context.placement.peers.flatMap((peer) => {
      const reason = this.#blockedBy.get(peer.id);
      if (reason === undefined) {
        return [];
      }
      const message = `Cannot replace ${displayName(peer)}, which is down: ${reason}`;
      return { code: "replacement-blocked", message, member: peer.id };
    });
  }

  /** The time until a member is overdue, which may be negative. Undefined if no timer runs. */
  dueInMs(memberId: string): number | undefined {
    const downSince = this.#downSince.get(memberId);
    if (downSince === undefined || this.#options === undefined) {
      return undefined;
    }
    return downSince + this.#options.afterMs - performance.now();
  }

  /** Starts the timer of each member that has gone down, and stops that of each that is back. */
  membersChanged(): void {
    const { peers, livePeers } = this.#context.placement;

    // When a network partition heals, members reappear one by one, and all their timers may have
    // run out. Restart the timers once there is a majority again, or the members that reappear last
    // would be replaced at once.
    const hasMajority = 1 + livePeers.length > countPossiblyRunning(peers) / 2;
    if (hasMajority && !this.#hadMajority) {
      this.#downSince.clear();
      this.#unknownSince.clear();
    }
    this.#hadMajority = hasMajority;

    const downIds = new Set(peers.filter(({ isAlive }) => !isAlive).map(({ id }) => id));
    for (const id of [...this.#downSince.keys(), ...this.#blockedBy.keys()]) {
      if (!downIds.has(id) || !this.#downSince.has(id)) {
        this.#downSince.delete(id);
        this.#blockedBy.delete(id);
      }
    }
    for (const id of downIds) {
      this.#downSince.getOrInsert(id, performance.now());
    }
  }

  /** Restarts all timers after a pause of this process, in which members may have been up. */
  restartTimers(): void {
    this.#downSince.clear();
    this.#unknownSince.clear();
    this.membersChanged();
  }

  /** Removes at most one member, so that the next decision sees the result of this one. */
  async replaceOverdueMember(signal: AbortSignal): Promise<void> {
    this.membersChanged();
    if (this.#overdueMembers().length === 0 || performance.now() < this.#nextCheckAt) {
      return;
    }

    this.#nextCheckAt = performance.now() + RECHECK_INTERVAL_MS;
    if (this.#findReplaceable(this.#heartbeats.reachableMembers()) === undefined) {
      return;
    }

    const census = await this.#takeCensus();
    signal.throwIfAborted();
    const member = this.#findReplaceable(census);
    if (member !== undefined) {
      this.#blockedBy.delete(member.id);
      this.#nextCheckAt = 0;
      await this.holdHorizon(member);
      await this.#options?.removeMember(member);
    }
  }

  /**
   * Whether every quorum of a member's partitions includes a reachable in-sync replica, so that its
   * removal loses no quorum write.
   */
  async isCoveredByOthers(memberId: string): Promise<boolean> {
    const census = await this.#takeCensus();
    const partitions = this.#context.placement.routingTable.partitionsOf(memberId).toArray();
    return partitions
      .map((partition) => this.#countReplicas(partition, census))
      .every(({ inSync, silent }) => inSync >= silent);
  }

  /** Keeps the tombstones that a member would need if it returned after its removal. */
  async holdHorizon(member: Peer): Promise<void> {
    const { map, placement } = this.#context;
    // Date the hold from now, and not from when this node lost contact. Other nodes may have
    // reached the member since and advanced the horizon, and a hold before the horizon is dropped.
    const sinceMs = Math.max(Math.floor(map.clock.now()), placement.routingTable.horizon.time);
    const hold = { memberId: member.id, name: displayName(member), sinceMs, isReleased: false };
    await placement.mergeHorizon({ holds: [hold] });
  }

  /** Clears the registrations that have been without a known member for too long. */
  async clearOrphanedRegistrations(): Promise<void> {
    const { placement } = this.#context;
    if (
      this.#orphanedIds().length === 0 ||
      this.#findClearable(this.#heartbeats.reachableMembers()).length === 0
    ) {
      return;
    }

    const clearable = this.#findClearable(await this.#takeCensus());
    if (clearable.length > 0) {
      clearable.forEach((id) => placement.removeMember(id));
      await placement.save();
    }
  }

  /** Returns the first overdue member that may be removed, and records why earlier ones may not. */
  #findReplaceable(census: Census): Peer | undefined {
    // List the overdue members again, because a member may have returned during the census.
    for (const member of this.#overdueMembers()) {
      const reason = this.#findReasonToKeep(member, census);
      if (reason === undefined) {
        return member;
      }
      this.#blockedBy.set(member.id, reason);
    }
    return undefined;
  }

  #findClearable(census: Census): string[] {
    const { placement } = this.#context;
    const hasMajority = census.size > countPossiblyRunning(placement.peers) / 2;
    const orphanedIds = this.#orphanedIds();

    // If every known member has responded, leave the orphaned registrations out of the count: there
    // is no network partition for their members to be behind. Otherwise they count as silent
    // replicas, and two in one partition could each keep the other from being cleared.
    const ignoredIds = new Set(census.size > placement.peers.length ? orphanedIds : []);
    const isSafe = (partition: number) => this.#hasInSyncMajority(partition, census, ignoredIds);
    const clearable = orphanedIds.filter((id) =>
      placement.routingTable.partitionsOf(id).toArray().every(isSafe),
    );

    return hasMajority ? clearable : [];
  }

  #orphanedIds(): string[] {
    const { routingTable, self, peers } = this.#context.placement;
    const now = performance.now();
    const knownIds = new Set([self, ...peers].map(({ id }) => id));
    const unknownIds = routingTable.memberIds.filter((id) => !knownIds.has(id));

    this.#unknownSince = new Map(unknownIds.map((id) => [id, this.#unknownSince.get(id) ?? now]));
    return unknownIds.filter((id) => now - (this.#unknownSince.get(id) ?? now) > ORPHANED_AFTER_MS);
  }

  #overdueMembers(): Peer[] {
    const cutoff = performance.now() - (this.#options?.afterMs ?? Infinity);
    return this.#context.placement.peers.filter(
      ({ id, isAlive }) => !isAlive && (this.#downSince.get(id) ?? Infinity) <= cutoff,
    );
  }

  async #takeCensus(): Promise<Census> {
    const { placement } = this.#context;
    const census = new Map([[placement.self.id, { inSync: placement.states.inSync }]]);
    for (const [id, status] of await fetchStatuses(this.#context)) {
      census.set(id, toMemberReplicas(status));
    }
    return census;
  }

  #findReasonToKeep(member: Peer, census: Census): string | undefined {
    const { peers, routingTable } = this.#context.placement;
    const { replicationFactor } = routingTable;
    const memberCount = countPossiblyRunning(peers);

    if (replicationFactor === undefined) {
      return "this node has not learned the replication factor yet";
    }
    if (census.size <= memberCount / 2) {
      return `only ${census.size} of ${memberCount} members are reachable, which is not a majority`;
    }
    if (!this.#context.map.clock.isConfirmed) {
      return "no majority has confirmed this node's time";
    }

    const leavingCount = peers.filter(({ id, isLeaving }) => isLeaving && census.has(id)).length;
    const availableCount = census.size - leavingCount;
    if (replicationFactor === "all") {
      return "every member already has every partition";
    }
    if (availableCount < replicationFactor) {
      return `${availableCount} reachable members are too few for ${replicationFactor} replicas`;
    }

    const partitions = routingTable.partitionsOf(member.id).toArray();
    const unsafe = partitions.filter((partition) => !this.#hasInSyncMajority(partition, census));
    if (unsafe.length > 0) {
      return `${unsafe.length} of its partitions have no reachable majority of in-sync replicas`;
    }
    return undefined;
  }

  /** Whether the in-sync replicas outnumber the silent ones. Bootstrapping ones do not count. */
  #hasInSyncMajority(partition: number, census: Census, ignoredIds?: Set<string>): boolean {
    const { inSync, silent } = this.#countReplicas(partition, census, ignoredIds);
    return inSync > silent;
  }

  #countReplicas(partition: number, census: Census, ignoredIds = new Set<string>()) {
    const registered = this.#context.placement.routingTable.replicasOf(partition);
    const replicaIds = registered.filter((id) => !ignoredIds.has(id));
    const inSync = replicaIds.filter((id) => census.get(id)?.inSync.has(partition)).length;
    const silent = replicaIds.filter((id) => !census.has(id)).length;
    return { inSync, silent };
  }
}

/**
 * Counts the members that may be running, including this node. Most of them must be reachable.
 *
 * A member that has announced its shutdown is not hidden behind a network partition, so it does not
 * count. If it did, a few members that join and stop again could take away the majority that is
 * needed to replace them. Should such a member restart unnoticed, the data is still protected by
 * the rule that each partition needs an in-sync majority.
 */
function countPossiblyRunning(peers: readonly Peer[]): number {
  return 1 + peers.filter(({ isStopped }) => isStopped !== true).length;
}
