// How this node enters and leaves its cluster, and what it does when other members do. The caller
// runs the membership protocol, such as gossip, and reports its results here.
import type { RoutingTableMessage } from "@dnd/protocol";
import { HOUR_MS, TOMBSTONE_GRACE_MS } from "@dnd/store/replica";
import type { RunningComponents } from "./components.ts";
import { notJoinedError } from "./gate/startup_barrier.ts";
import type { MaintenanceOptions } from "./maintenance.ts";
import type { Peer } from "./peer.ts";
import type { ReplicationFactor } from "./placement/consistent_hashing.ts";
import { requiredRepairedAt } from "./placement/horizon_state.ts";
import { ALL_PARTITIONS } from "./placement/partition_set.ts";
import { decommission, handoffShares } from "./rebalance/decommission.ts";
import { partitionsAtRisk } from "./rebalance/last_replica.ts";
import { withdraw } from "./rebalance/withdrawal.ts";

interface MembershipOptions extends Pick<MaintenanceOptions, "replicationFactor" | "isEphemeral"> {
  /** Whether this node had no partitions when it started. */
  isNewcomer: boolean;
}

/**
 * This node's place in its cluster. A new node refuses all requests with `not-ready` until the
 * caller lets it {@linkcode found} a cluster or {@linkcode join} one.
 */
export class Membership {
  readonly #context: RunningComponents;
  readonly #options: MembershipOptions;

  constructor(context: RunningComponents, options: MembershipOptions) {
    this.#context = context;
    this.#options = options;
  }

  /** Whether this node has founded a cluster, or has the routing table of one. */
  get hasJoined(): boolean {
    return this.#context.placement.hasJoined;
  }

  /** What a new node needs in order to {@linkcode join} this node's cluster. */
  get routingTable(): RoutingTableMessage {
    return this.#context.placement.routingTable.toMessage();
  }

  /** The cluster's replication factor. Undefined until a new node has learned it. */
  get replicationFactor(): ReplicationFactor | undefined {
    return this.#context.placement.replicationFactor;
  }

  /** The members that were removed automatically, and still hold the purge horizon. */
  get replacedMembers(): { id: string; name: string }[] {
    return this.#context.maintenance.horizon.holds.map(({ memberId, name }) => ({
      id: memberId,
      name,
    }));
  }

  /** The ids of the members that a partition is assigned to, in order of preference. */
  preferenceList(partition: number): readonly string[] {
    return this.#context.placement.preferenceList(partition);
  }

  /**
   * Makes this node the first member of a new cluster, unless it has joined one, and saves its
   * placement. The caller must know that the cluster does not exist: silence does not show that.
   *
   * @param options how this node came to be alone
   * @param options.isSurvivor whether this node is the last member of a larger cluster, so that its
   *   partitions may be incomplete. `onInitialize` then reports them. Default: false.
   * @throws {DndError} `storage-failed`
   */
  async found({ isSurvivor = false }: { isSurvivor?: boolean } = {}): Promise<void> {
    const { map, placement } = this.#context;
    if (!placement.hasJoined) {
      placement.setReplicationFactor(this.#options.replicationFactor, map.clock.now());
      // Register for all partitions now. A joining node that found an empty routing table would
      // consider itself the sole member.
      placement.transition("startBootstrap", ALL_PARTITIONS);
      // Mark the complete partitions as in sync at once. The rebalancer would otherwise find them
      // without an in-sync replica, and report them as lost.
      const isComplete = (partition: number) =>
        !isSurvivor && !placement.states.isDamaged(partition);
      placement.transition("finishBootstrap", ALL_PARTITIONS.filter(isComplete));
      this.discoveryStarted();
      this.membersChanged();
    }
    await placement.save();
  }

  /**
   * Replaces this node's placement with the {@linkcode routingTable} of a member, and saves it.
   * Call this before the node announces itself. Its entries stay, and are merged into the cluster.
   *
   * @param table the routing table of a member
   * @param options where this node comes from
   * @param options.isMoving whether the entries come from another cluster, and so cannot be
   *   outdated in this one. Default: false.
   * @throws {DndError} `invalid-request` if the table exceeds a limit; `storage-failed`
   */
  async join(
    table: RoutingTableMessage,
    { isMoving = false }: { isMoving?: boolean } = {},
  ): Promise<void> {
    const { map } = this.#context;
    // Give a new or moving store a `repairedAt` that the cluster does not consider outdated. If the
    // store has entries, use a future time: the purge horizon may advance before the members know
    // this node, and the entries would then be quarantined. A future time does not count as a
    // repair pass, and the first real pass replaces it.
    const required = requiredRepairedAt(table.horizon?.timeMs ?? 0);
    const hour = Math.floor(map.clock.now() / HOUR_MS) * HOUR_MS;
    const repairedAt = map.size > 0 ? Math.max(hour, required) + TOMBSTONE_GRACE_MS : required;
    const isNew = map.repairedAt === 0 && map.size === 0;
    const makesRepairPasses = this.#options.isEphemeral !== true;
    if (makesRepairPasses && (isNew || isMoving) && map.repairedAt !== repairedAt) {
      await map.saveRepairedAt(repairedAt);
    }

    if (isMoving) {
      // Clear the damage marks. Otherwise repair would treat this node's old values as deleted,
      // because the new cluster has none of them.
      this.#context.placement.states.clearDamaged(ALL_PARTITIONS);
    }

    map.purgeHorizon = 0;
    this.#context.placement.join(table);
    this.#context.maintenance.clusterChanged();
    this.discoveryStarted();
    this.membersChanged();
    await this.#context.placement.save();
  }

  /** Restarts the wait for peers. Call it once gossip runs, or a slow start would use it up. */
  discoveryStarted(): void {
    this.#context.pauses.recordStart();
    this.#context.gate.startup.restart();
    this.#context.maintenance.restartDiscovery();
  }

  /**
   * Updates the assignment and the links to the peers. Call this whenever the result of
   * `options.peers()` or `options.isLoadingMembers()` changes.
   */
  membersChanged(): void {
    const { placement, rpc, clockSync, changeFeed, hintDelivery, heartbeats } = this.#context;
    placement.updateAssignment();
    for (const component of [rpc, clockSync, changeFeed, hintDelivery, heartbeats]) {
      component.membersChanged();
    }
    this.#context.maintenance.wakeUp();
  }

  /** Removes a member that has left or was forgotten from the routing table and from quorums. */
  async memberRemoved(id: string): Promise<void> {
    this.#context.placement.removeMember(id);
    await this.#saveAndRebalance();
  }

  /**
   * Holds the purge horizon for up to a week, so that a member can return with its data. Call this
   * before removing a member automatically, without an operator's decision.
   *
   * @throws {DndError} `storage-failed`
   */
  holdHorizon(member: Peer): Promise<void> {
    return this.#context.maintenance.replacement.holdHorizon(member);
  }

  /**
   * Stops keeping tombstones for one of the {@linkcode replacedMembers}. Other ids are ignored.
   *
   * @throws {DndError} `storage-failed`
   */
  releaseHorizon(memberId: string): Promise<void> {
    return this.#context.maintenance.horizon.release(memberId);
  }

  /**
   * Releases all partitions after the cluster has forgotten this node. Its entries stay, unless
   * they are old enough to undo deletes, but it is not in sync for a partition until it has merged
   * them with the current replicas. After a failure, RPCs are refused until a retry succeeds.
   */
  async rejoin(): Promise<void> {
    await this.#context.quarantine.prepareToRejoin();
    await this.memberRemoved(this.#context.placement.self.id);
  }

  /**
   * Changes the replication factor of the whole cluster. Rebalancing follows in the background.
   *
   * @throws {DndError} `not-ready` if this node has not joined a cluster
   */
  async setReplicationFactor(replicationFactor: ReplicationFactor): Promise<void> {
    const { map, placement } = this.#context;
    if (!placement.hasJoined) {
      throw notJoinedError();
    }

    placement.setReplicationFactor(replicationFactor, map.clock.now());
    await this.#saveAndRebalance();
  }

  /**
   * Hands off all partitions, so that this node can leave the cluster. The peers must also see it
   * as `isLeaving`.
   *
   * @throws {DndError} `timeout` if the signal aborts first; `storage-failed`
   */
  async decommission(signal?: AbortSignal): Promise<void> {
    // Release any hold on the purge horizon that remains from an earlier replacement of this node.
    // It would take effect again once the node has left. The peers learn of this during the
    // handoffs.
    await this.#context.maintenance.horizon.release(this.#context.placement.self.id);
    await decommission(this.#context, this.#context.maintenance, signal);
  }

  /** By peer id, the fraction of this node's data that decommissioning would send to that peer. */
  handoffShares(): Promise<Map<string, number>> {
    return handoffShares(this.#context);
  }

  /** The partitions that may be lost if a member is removed: no other live replica has them. */
  partitionsAtRisk(memberId: string): Promise<number[]> {
    return partitionsAtRisk(this.#context, memberId);
  }

  /** Whether the reachable members have every quorum write of a member that is down. */
  isCoveredByOthers(memberId: string): Promise<boolean> {
    return this.#context.maintenance.replacement.isCoveredByOthers(memberId);
  }

  /**
   * The milliseconds until this node replaces a member that is down, unless that is unsafe.
   * Negative once the member is overdue, and undefined if no replacement is scheduled.
   */
  replacementDueInMs(memberId: string): number | undefined {
    return this.#context.maintenance.replacement.dueInMs(memberId);
  }

  /**
   * Prepares a graceful shutdown: stops the background work, withdraws from the partitions that
   * this node has not finished taking over, and delivers hints. Takes a few seconds at most, and
   * needs the transport.
   *
   * @returns whether this node joined during this run and has handed off everything. It should then
   * leave the cluster, so that no partitions stay assigned to a member that may never return.
   */
  async withdraw(): Promise<boolean> {
    await this.#context.maintenance.close();
    const hasHandedOff = await withdraw(this.#context, this.#options);
    await this.#context.hintDelivery.flush();
    return this.#options.isNewcomer && hasHandedOff;
  }

  async #saveAndRebalance(): Promise<void> {
    await this.#context.placement.save();
    this.#context.maintenance.wakeUp();
  }
}
