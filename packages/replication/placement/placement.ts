// A node's view of where each partition is. It combines three things:
//
// - the *assignment*: where a partition should be, given the member list (consistent_hashing.ts);
// - the *routing table*: which members accept writes for it now (routing_table.ts);
// - the *state* of the local replica (partition_state.ts).
//
// The routing table and the states are persisted before a response relies on them, so a restart
// needs no recovery protocol of its own.
import { isDeepStrictEqual } from "node:util";
import { DndError } from "@dnd/api";
import { nextIteration, performance } from "@dnd/async";
import {
  decode,
  encodeUnchecked,
  type Messages,
  partitionOf,
  type RoutingTableMessage,
} from "@dnd/protocol";
import { assertInvariant } from "@dnd/store/replica";
import type { Peer, PlacementMember } from "../peer.ts";
import { preferenceList, rankMembers, type ReplicationFactor } from "./consistent_hashing.ts";
import { ALL_PARTITIONS, PartitionSet } from "./partition_set.ts";
import { PartitionStates, type Transition } from "./partition_state.ts";
import { RoutingTable } from "./routing_table.ts";

/** How often `locksUntil` is saved while transactions run. It is up to this far ahead. */
const INTENTS_SAVE_INTERVAL_MS = 60_000;

const PARTITIONS_PER_SLICE = 128;

export interface PlacementOptions {
  /** This node. */
  self: PlacementMember;
  /** Returns the other members, including those that are down, but not those that were removed. */
  peers(): readonly Peer[];
  /** Returns whether `peers()` is empty only because the caller is starting. Default: false. */
  isLoadingMembers?(): boolean;
  /** The bytes last passed to `savePlacement`. Absent for a new node. */
  savedPlacement?: Uint8Array | undefined;
  /** Stores the placement durably. Calls must take effect in order. */
  savePlacement(bytes: Uint8Array): Promise<void>;
}

/** The preference lists computed so far, and the inputs that they were computed from. */
interface Assignment {
  members: PlacementMember[];
  replicationFactor: ReplicationFactor | undefined;
  preferenceLists: (readonly string[])[];
}

export class Placement {
  readonly self: PlacementMember;
  /** The progress of the bulk copy, which is saved along with the placement. */
  copyCursors: Messages["CopyCursor"][] = [];
  readonly #options: PlacementOptions;
  #routingTable: RoutingTable;
  readonly #states = new PartitionStates();
  readonly #lastMissedAt = new Map<number, number>();
  /** The preference list that was last returned for each partition, under any assignment. */
  readonly #latestLists: (readonly string[])[] = [];
  #isLeaving = false;
  #hasUnsavedChanges = false;
  #locksUntil: number | undefined;
  #savedHorizon = 0;
  #assignment: Assignment | undefined;

  constructor(options: PlacementOptions) {
    this.#options = options;
    this.self = options.self;
    this.#routingTable = new RoutingTable(options.self.id);

    if (options.savedPlacement !== undefined) {
      this.#restore(options.savedPlacement);
    }
  }

  /** The routing table, for reading. All changes go through the methods of this class. */
  get routingTable(): Omit<
    RoutingTable,
    "setRegistration" | "setReplicationFactor" | "merge" | "mergeHorizon" | "restore"
  > {
    return this.#routingTable;
  }

  /** The local partition states. They change through {@linkcode transition}. */
  get states(): Omit<PartitionStates, "apply" | "restore"> {
    return this.#states;
  }

  get peers(): readonly Peer[] {
    return this.#options.peers();
  }

  get livePeers(): Peer[] {
    return this.peers.filter(({ isAlive }) => isAlive);
  }

  /** The cluster's replication factor. Undefined until this node has joined. */
  get replicationFactor(): ReplicationFactor | undefined {
    return this.#routingTable.replicationFactor;
  }

  /** Whether this node has founded a cluster, or has the routing table of one. */
  get hasJoined(): boolean {
    return this.replicationFactor !== undefined;
  }

  /** Whether this node is known to be the only member of its cluster. */
  get isSoleMember(): boolean {
    return (
      this.hasJoined &&
      this.peers.length === 0 &&
      this.#options.isLoadingMembers?.() !== true &&
      this.#routingTable.memberIds.every((id) => id === this.self.id)
    );
  }

  /** Whether the last attempt to save the placement failed. */
  get hasUnsavedChanges(): boolean {
    return this.#hasUnsavedChanges;
  }

  /** The purge horizon that this node would know after a crash, or 0. */
  get savedHorizon(): number {
    return this.#savedHorizon;
  }

  /** This node has stored no intent of a transaction after this time. 0 if it never has. */
  get locksUntil(): number {
    return this.#locksUntil ?? 0;
  }

  /** Notes that an intent is stored now. Backups must know that even after its record is swept. */
  recordIntent(now: number): void {
    if (now >= this.locksUntil) {
      this.#locksUntil = Math.ceil(now) + INTENTS_SAVE_INTERVAL_MS;
      // Ignoring a failure is safe, because the maintenance loop retries the save.
      this.save().catch(() => undefined);
    }
  }

  findPeer(id: string): Peer | undefined {
    return this.peers.find((peer) => peer.id === id);
  }

  /** Deletes the entries of the peers that are down or were removed. */
  retainLivePeers(byPeerId: Map<string, unknown>): void {
    this.retainPeers(byPeerId, this.livePeers);
  }

  /** Deletes the entries of all but some peers. By default, those of removed members. */
  retainPeers(byPeerId: Map<string, unknown>, peers: readonly Peer[] = this.peers): void {
    for (const id of new Set(byPeerId.keys()).difference(new Set(peers.map(({ id }) => id)))) {
      byPeerId.delete(id);
    }
  }

  isPeer(member: PlacementMember): member is Peer {
    return member.id !== this.self.id;
  }

  /**
   * Returns the ids of the members that a partition is assigned to. The array is the same object
   * until a call computes a different list. A caller that keeps it can therefore detect with `!==`
   * that the list has changed, even if it has changed back since.
   */
  preferenceList(partition: number): readonly string[] {
    this.#assignment ??= this.#newAssignment();
    const { members, replicationFactor = "all", preferenceLists } = this.#assignment;
    if (preferenceLists[partition] === undefined) {
      const ids = preferenceList(partition, { members, replicationFactor }).map(({ id }) => id);
      const previous = this.#latestLists[partition] ?? [];
      preferenceLists[partition] = isDeepStrictEqual(ids, previous) ? previous : ids;
      this.#latestLists[partition] = preferenceLists[partition];
    }
    return preferenceLists[partition];
  }

  /**
   * Computes the missing preference lists in slices. With many members, computing all of them at
   * once would block the event loop for too long.
   */
  async computeAssignment(): Promise<void> {
    let computedCount = 0;
    for (const partition of ALL_PARTITIONS) {
      if (this.#assignment?.preferenceLists[partition] === undefined) {
        this.preferenceList(partition);
        computedCount++;
        if (computedCount % PARTITIONS_PER_SLICE === 0) {
          await nextIteration();
        }
      }
    }
  }

  /** Whether a partition is assigned to this node. */
  isAssigned(partition: number): boolean {
    return this.preferenceList(partition).includes(this.self.id);
  }

  /**
   * Whether this node should have a replica of a partition. That is so if the partition is assigned
   * to it, but also while it postpones its handoff because an assigned member is down: giving up an
   * in-sync replica then would trade a live one for an unavailable one.
   */
  shouldReplicate(partition: number): boolean {
    if (this.isAssigned(partition)) {
      return true;
    }

    const canPostpone = !this.#isLeaving && this.#states.isInSync(partition);
    const isDown = (id: string) => this.findPeer(id)?.isAlive === false;
    return canPostpone && this.preferenceList(partition).some(isDown);
  }

  /** Ranks this node and all live peers for a partition. Failover follows this order. */
  rankLiveMembers(partition: number): PlacementMember[] {
    return rankMembers(partition, [this.self, ...this.livePeers]);
  }

  /** Returns the live peers that accept writes for a partition, the most preferred one first. */
  liveReplicas(partition: number): Peer[] {
    const [preferredId] = this.preferenceList(partition);
    return this.livePeers
      .filter(({ id }) => this.#routingTable.partitionsOf(id).has(partition))
      .sort((a, b) => Number(b.id === preferredId) - Number(a.id === preferredId));
  }

  /**
   * Applies a state transition and updates this node's registration to match. The caller saves the
   * result.
   *
   * @returns whether any state changed
   */
  transition(transition: Transition, partitions: readonly number[]): boolean {
    const hasChanged = this.#states.apply(transition, partitions);
    if (hasChanged) {
      this.#routingTable.setRegistration(this.self.id, this.#states.registered);
    }
    return hasChanged;
  }

  /**
   * Records that this node lacks some writes, because its disk has refused them. It has not
   * acknowledged them, so it still counts in quorums. Their partitions start to lag, and so are
   * repaired first, unless no other replica is alive.
   */
  markMissed(writes: readonly { key: string }[]): void {
    const partitions = writes
      .map(({ key }) => partitionOf(key))
      .filter((partition) => this.liveReplicas(partition).length > 0);
    this.#states.apply("markLagging", partitions);
    partitions.forEach((partition) => this.#lastMissedAt.set(partition, performance.now()));
  }

  /** Whether this node has missed a write to a partition since `time`, a `performance.now()`. */
  hasMissedSince(partition: number, time: number): boolean {
    return (this.#lastMissedAt.get(partition) ?? -Infinity) >= time;
  }

  /**
   * Records that this node has lost entries of these partitions, which it may have acknowledged.
   */
  async markOutOfSync(partitions: readonly number[]): Promise<void> {
    if (this.transition("markOutOfSync", partitions)) {
      // Ignore a failed save, as on a full disk. The maintenance loop retries it.
      await this.save().catch(() => undefined);
    }
  }

  /**
   * Records that corruption has affected these partitions. The caller saves the result.
   *
   * @returns whether any of them was intact until now
   */
  markDamaged(partitions: readonly number[]): boolean {
    const wasIntact = partitions.some((partition) => !this.#states.damaged.has(partition));
    this.#states.markDamaged(partitions);
    return this.transition("markOutOfSync", partitions) || wasIntact;
  }

  /** Merges a peer's routing table. Resolves once the result is saved. */
  async mergeRoutingTable(table: RoutingTableMessage | undefined): Promise<void> {
    if (table === undefined) {
      return;
    }
    this.#routingTable.checkLimits(table);

    const ownRegistration = this.#routingTable.partitionsOf(this.self.id);
    if (!this.#routingTable.merge(table)) {
      return;
    }

    // If the merge has changed this node's own registration, mark all partitions as out of sync.
    // Peers change it only when they remove this node, so quorums have been formed without it.
    const registered = this.#routingTable.partitionsOf(this.self.id);
    if (registered !== ownRegistration) {
      this.#states.restore({ registered, inSync: PartitionSet.of([]) });
    }

    this.updateAssignment();
    await this.save();
  }

  /** Advances the purge horizon, or changes its holds. Resolves once the result is saved. */
  async mergeHorizon(horizon: Partial<Messages["PurgeHorizon"]>): Promise<void> {
    if (this.#routingTable.mergeHorizon(horizon)) {
      await this.save();
    }
  }

  /** Clears the registration of a member that has left the cluster or was forgotten. */
  removeMember(id: string): void {
    if (id === this.self.id) {
      this.transition("release", ALL_PARTITIONS);
    } else {
      this.#routingTable.setRegistration(id, PartitionSet.of([]));
    }
    this.updateAssignment();
  }

  /** @param now the time in Unix milliseconds, which orders concurrent changes */
  setReplicationFactor(replicationFactor: ReplicationFactor, now: number): void {
    this.#routingTable.setReplicationFactor(replicationFactor, now);
    this.updateAssignment();
  }

  /** Takes this node out of the assignment while it is leaving, or puts it back. */
  setLeaving(isLeaving: boolean): void {
    this.#isLeaving = isLeaving;
    this.updateAssignment();
  }

  /**
   * Adopts the routing table of a cluster that this node is joining, and leaves no partition in
   * sync, because it has not synced with that cluster's replicas. The caller saves the result.
   */
  join(table: RoutingTableMessage): void {
    const routingTable = new RoutingTable(this.self.id);
    routingTable.checkLimits(table);
    routingTable.merge(table);

    this.#routingTable = routingTable;
    this.#states.apply("release", ALL_PARTITIONS);
    const registered = routingTable.partitionsOf(this.self.id);
    this.#states.restore({ registered, inSync: PartitionSet.of([]) });
    this.updateAssignment();
  }

  /** Resets the preference lists if their inputs differ. Call it when `options.peers()` changes. */
  updateAssignment(): void {
    const current = this.#assignment;
    const next = this.#newAssignment();
    const hasSameInputs =
      current !== undefined &&
      current.replicationFactor === next.replicationFactor &&
      isDeepStrictEqual(current.members, next.members);
    if (!hasSameInputs) {
      this.#assignment = next;
    }
  }

  async save(): Promise<void> {
    const registered = this.#routingTable.partitionsOf(this.self.id).toBytes();
    assertInvariant(
      Buffer.compare(registered, this.#states.registered.toBytes()) === 0,
      "a node is registered for exactly the partitions that are not absent",
    );

    const horizon = this.#routingTable.horizon.time;
    const bytes = encodeUnchecked("PlacementSnapshot", {
      table: this.#routingTable.toMessage(),
      inSyncPartitions: this.#states.inSync.toBytes(),
      damagedPartitions: this.#states.damaged.toBytes(),
      copyCursors: this.copyCursors,
      locksUntil: this.#locksUntil,
    });

    try {
      await this.#options.savePlacement(bytes);
      this.#hasUnsavedChanges = false;
      this.#savedHorizon = horizon;
    } catch (cause) {
      this.#hasUnsavedChanges = true;
      // Keep the file path out of the message. Any RPC can cause a save, so clients may see it.
      throw new DndError("storage-failed", "Cannot save the placement: I/O error", { cause });
    }
  }

  #restore(savedPlacement: Uint8Array): void {
    const { table, inSyncPartitions, damagedPartitions, copyCursors, locksUntil } = decode(
      "PlacementSnapshot",
      savedPlacement,
    );
    this.copyCursors = copyCursors;
    this.#locksUntil = locksUntil;
    this.#states.markDamaged(PartitionSet.fromBytes(damagedPartitions).toArray());
    if (table !== undefined) {
      this.#routingTable.restore(table);
      this.#savedHorizon = this.#routingTable.horizon.time;
    }

    this.#states.restore({
      registered: this.#routingTable.partitionsOf(this.self.id),
      inSync: PartitionSet.fromBytes(inSyncPartitions),
    });
  }

  #newAssignment(): Assignment {
    const peers = this.peers
      .filter(({ isLeaving }) => isLeaving !== true)
      .map(({ id, zone, host, group, weight }) => ({ id, zone, host, group, weight }));
    const members = this.#isLeaving ? peers : [this.self, ...peers];
    return { members, replicationFactor: this.replicationFactor, preferenceLists: [] };
  }
}
