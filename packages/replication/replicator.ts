import { EventEmitter } from "node:events";
import {
  checkLevel,
  type ConsistencyLevel,
  DndError,
  invalidArgument,
  type Issue,
  kindOf,
  type OperationWith,
} from "@dnd/api";
import {
  MAX_QUEUED_ITEMS,
  Pacer,
  type Priority,
  SharedDeadlines,
  TaskList,
  type WorkContext,
} from "@dnd/async";
import {
  type Entry,
  type EntryHeader,
  type Messages,
  partitionOf,
  type RoutingTableMessage,
  type RpcResponse,
} from "@dnd/protocol";
import type { VersionedMap } from "@dnd/store";
import { HOUR_MS, TOMBSTONE_GRACE_MS } from "@dnd/store/replica";
import { update } from "./atomic/update.ts";
import { UpdateQueue } from "./atomic/update_queue.ts";
import { ChangeFeed } from "./change_feed.ts";
import { paceWrites } from "./coordinator/bulk_writes.ts";
import { count, type CountRequest } from "./coordinator/count.ts";
import { fitToLinks, list } from "./coordinator/list.ts";
import { mayTransferLong } from "./coordinator/long_transfer.ts";
import {
  checkOperation,
  type ExecuteOptions,
  type Operation,
  type ResultOf,
  soleResult,
  type WriteOperation,
} from "./coordinator/operation.ts";
import { needsQuorum } from "./coordinator/quorum.ts";
import { listQuorum } from "./coordinator/quorum_list.ts";
import {
  type CoordinatorReadOptions,
  type HeaderReadOptions,
  read,
  readHeader,
} from "./coordinator/read.ts";
import { scan, type ScanResult } from "./coordinator/scan.ts";
import { notJoinedError, StartupGate } from "./coordinator/startup_gate.ts";
import { write } from "./coordinator/write.ts";
import {
  type ClusterStatus,
  collectClusterStatus,
  EwmaRate,
  inspectKey,
  localIssues,
  type ReplicaReport,
} from "./diagnostics.ts";
import { DiskSampler } from "./disk_sampler.ts";
import type { ReplicationEmitter } from "./events.ts";
import { createRpcHandler, type FoundingHandlers } from "./handlers.ts";
import { assessHealth, type ClusterHealth } from "./health.ts";
import { ClockSync } from "./heartbeat/clock_sync.ts";
import { Heartbeats } from "./heartbeat/heartbeats.ts";
import { MaintenanceLoop, type MaintenanceOptions } from "./maintenance.ts";
import type { Peer } from "./peer.ts";
import { RpcClient } from "./peers/client.ts";
import type { NodeContext } from "./peers/context.ts";
import { HintDelivery } from "./peers/hint_delivery.ts";
import { HintStore } from "./peers/hint_store.ts";
import { RPC_TIMEOUT_MS } from "./peers/peer_channel.ts";
import { ReportTable } from "./peers/report_table.ts";
import type { ReplicationFactor } from "./placement/consistent_hashing.ts";
import { requiredCleanAt } from "./placement/horizon_state.ts";
import { ALL_PARTITIONS } from "./placement/partition_set.ts";
import { Placement } from "./placement/placement.ts";
import { type SealOptions, type SnapshotProblem, SnapshotSeal } from "./placement/snapshot_seal.ts";
import { decommission, handoffShares } from "./rebalance/decommission.ts";
import { partitionsAtRisk } from "./rebalance/last_replica.ts";
import { withdraw } from "./rebalance/withdrawal.ts";
import type { KeyCount } from "./replica/count_page.ts";
import { estimateCount } from "./replica/index_walk.ts";
import type { ListRequest, ListResult } from "./replica/list_page.ts";
import { InboundValues } from "./replica/inbound_values.ts";
import { LocalReplica } from "./replica/local_replica.ts";
import { Quarantine, type QuarantineOptions } from "./replica/quarantine.ts";
import type { ScanRequest } from "./replica/scan_page.ts";
import { watchForDamage } from "./replica/suspect_values.ts";
import type { RpcHandler, PeerTransport } from "./rpc/transport.ts";

const DEFAULT_TIMEOUT_MS = 10_000;
const READS_PER_YIELD = 128;

export interface ReplicatorOptions extends SealOptions, MaintenanceOptions, QuarantineOptions {
  /** The local store. The caller opens it, and closes it after the replicator. */
  map: VersionedMap;
  /** Pass the same one to the store, so that all long work takes turns. Default: a new one. */
  pacer?: Pacer;
  /** Pass the same list to the store, so that the status shows its tasks. Default: a new one. */
  tasks?: TaskList;
  /** Delivers RPCs to peers. The peers pass them to their own `handleRpc`. */
  transport: PeerTransport;
  /** Whether members may be far apart, so that distance is no issue to report. Default: false. */
  spansRegions?: boolean;
  /**
   * Returns issues of the caller, which this node reports with its own. An issue that names a
   * member explains why that member is unreachable, and replaces `peer-unreachable`.
   */
  otherIssues?: () => Issue[];
  /** Returns the state of the caller's credentials, which this node reports in its status. */
  credentials?: () => Messages["CredentialStatus"];
  /** Returns the caller's handlers of `Join` and `PrepareInit`. Default: both are refused. */
  founding?: () => FoundingHandlers | undefined;
}

export interface NodeComponents extends NodeContext {
  readonly changeFeed: ChangeFeed;
  readonly updates: UpdateQueue;
  readonly reports: ReportTable;
  readonly hintDelivery: HintDelivery;
  readonly heartbeats: Heartbeats;
}

/** Wires the components that serve requests and RPCs, from the lowest layer up. */
export function createComponents(
  placement: Placement,
  events: ReplicationEmitter,
  options: Pick<ReplicatorOptions, "map" | "transport" | "spansRegions"> &
    QuarantineOptions &
    WorkContext,
): NodeComponents {
  const { map, pacer, tasks, transport, spansRegions } = options;
  const quarantine = new Quarantine({ map, placement }, events, options);
  const hints = new HintStore({ placement, events });
  const rpc = new RpcClient({ placement, transport, events, quarantine, hints, spansRegions });
  const changeFeed = new ChangeFeed({ map, placement, rpc });
  const publish = (entries: readonly Entry[]) => changeFeed.publish(entries);
  const forward = (entry: Entry) => rpc.replicateAsync(entry);
  const replica = { map, pacer, tasks, placement, publish, forward };
  const context = {
    ...replica,
    localReplica: new LocalReplica(replica),
    inbound: new InboundValues(map),
    waitingReads: new Map<ConsistencyLevel, number>(),
    rpc,
    hints,
    events,
    quarantine,
  };

  const updates = new UpdateQueue(context);
  const reports = new ReportTable(placement.self.id);
  const hintDelivery = new HintDelivery(context, reports);
  const heartbeats = new Heartbeats(context, reports, hintDelivery);
  return { ...context, changeFeed, updates, reports, hintDelivery, heartbeats };
}

/**
 * One node of a replicated store. It coordinates client requests, serves the RPCs of its peers, and
 * runs anti-entropy and rebalancing in the background. Membership, storage and the network are
 * supplied by the caller; the module documentation has an example. A new node refuses all requests
 * with `not-ready` until the caller lets it {@linkcode found} a cluster or {@linkcode join} one.
 *
 * Besides the errors listed with each method, a request fails with `too-many-requests`, and has no
 * effect, if 100,000 others are in progress or a queue that it needs is full.
 */
export class Replicator {
  /** The changes that clients make anywhere in the cluster. */
  readonly changeFeed: ChangeFeed;
  /** Events for metrics and logs. */
  readonly events: ReplicationEmitter = new EventEmitter();
  /** Executes a peer's encoded request, and resolves to the encoded response. */
  readonly handleRpc: RpcHandler;
  /** Measures this node's absence from its cluster, for {@linkcode rejoin}. */
  readonly quarantine: Pick<Quarantine, "isOutdated" | "lastInMajorityAt" | "observePeers">;
  readonly #context: NodeComponents;
  readonly #seal: SnapshotSeal;
  readonly #options: ReplicatorOptions;
  /** Whether this node had no partitions when it started. */
  readonly #isNewcomer: boolean;
  readonly #maintenance: MaintenanceLoop;
  readonly #clockSync: ClockSync;
  readonly #startupGate: StartupGate;
  readonly #diskSampler: DiskSampler;
  readonly #readRate = new EwmaRate();
  readonly #writeRate = new EwmaRate();
  /** The grace period lets RPCs in flight end, so that a request can report its outcome. */
  readonly #defaultDeadlines = new SharedDeadlines({
    timeoutMs: DEFAULT_TIMEOUT_MS,
    graceMs: 2 * RPC_TIMEOUT_MS,
  });
  #requestsInFlight = 0;
  #readCount = 0;

  constructor(options: ReplicatorOptions) {
    const { map, pacer = new Pacer(), tasks = new TaskList() } = options;
    this.#seal = new SnapshotSeal(map, options);
    this.#options = options;
    const placement = new Placement(this.#seal.placementOptions);
    placement.states.markComplete(this.#seal.unconfirmedPartitions);
    const context = createComponents(placement, this.events, { ...options, pacer, tasks });
    watchForDamage(context);
    this.#context = context;
    this.changeFeed = context.changeFeed;
    this.quarantine = context.quarantine;
    this.handleRpc = createRpcHandler({
      ...context,
      founding: options.founding,
      localStatus: () => this.#localStatus(),
    });
    this.#isNewcomer = placement.states.registered.size === 0 && this.#seal.problem !== "corrupted";
    this.#clockSync = new ClockSync(map.clock, context);
    this.#maintenance = new MaintenanceLoop(context, options);
    context.heartbeats.on("response", (result) => this.#clockSync.recordHeartbeat(result));
    context.heartbeats.start();
    this.#diskSampler = new DiskSampler(map.disk);
    this.#startupGate = new StartupGate(placement, {
      hasCaughtUp: () => this.hasCaughtUp,
      isClockSettled: () => this.#clockSync.isSettled,
    });

    map.on("earlyExpiry", (partition) => {
      if (placement.peers.length > 0) {
        void placement.markOutOfSync([partition]);
      }
    });
    if (this.#seal.problem !== undefined) {
      // Save the downgraded placement at once. If the store is an older copy, new writes would soon
      // raise its commit number to that of the old snapshot, and the next start would trust that
      // snapshot. Ignoring a failure is safe, because the maintenance loop retries the save.
      placement.save().catch(() => undefined);
    }
  }

  /** Why this node could not resume from its snapshot, and has to bootstrap all its partitions. */
  get snapshotProblem(): SnapshotProblem | undefined {
    return this.#seal.problem;
  }

  /** The value for the option `storeId` at the next start. */
  get storeId(): string {
    return this.#seal.storeId;
  }

  /** Whether this node has data from a cluster that it no longer knows, and should join again. */
  get expectsPeers(): boolean {
    return this.#seal.expectsPeers;
  }

  /** How many partitions this node still has to bootstrap, catch up on, or hand off. */
  get pendingPartitions(): number {
    return this.#maintenance.pendingPartitions;
  }

  /** How many keys this node has yet to send to replicas that have missed a write of them. */
  get pendingHints(): number {
    return this.#context.hints.size;
  }

  /**
   * Whether this node has caught up with its assigned partitions since it started. Once true, it
   * stays true, whatever rebalancing other members cause later.
   */
  get hasCaughtUp(): boolean {
    return this.#maintenance.hasCaughtUp;
  }

  /** Whether this node has founded a cluster, or has the routing table of one. */
  get hasJoined(): boolean {
    return this.#context.placement.hasJoined;
  }

  /** What a new node needs in order to {@linkcode join} this node's cluster. */
  get routingTable(): RoutingTableMessage {
    return this.#context.placement.routingTable.toMessage();
  }

  /** How many of its assigned partitions this node cannot serve yet. */
  get partitionsBehind(): number {
    return this.#maintenance.partitionsBehind;
  }

  /**
   * Tombstones from before this time are purged, in milliseconds since the Unix epoch. In a healthy
   * cluster it is one to three hours old. Undefined until all members have made their first pass,
   * and in an ephemeral cluster.
   */
  get purgeHorizon(): number | undefined {
    const { time } = this.#context.placement.routingTable.horizon;
    return time === 0 ? undefined : time;
  }

  /** The members that were removed automatically, and still hold the purge horizon. */
  get replacedMembers(): { id: string; name: string }[] {
    return this.#maintenance.horizon.holds.map(({ memberId, name }) => ({ id: memberId, name }));
  }

  /** The cluster's replication factor. Undefined until a new node has learned it. */
  get replicationFactor(): ReplicationFactor | undefined {
    return this.#context.placement.replicationFactor;
  }

  /**
   * Validates and executes an operation. An update is applied at most once. It is linearizable, and
   * needs a majority of the replicas. At `w: "one"` it also works without one, but may then be
   * lost.
   *
   * @throws {DndError} `invalid-key`, `key-too-large`, `invalid-value`, `value-too-large` or
   * `invalid-argument` before any I/O; `precondition-failed`, `quorum-unavailable`, `not-ready`,
   * `timeout`, `storage-full` or `storage-failed`, each with the `outcome` of a write
   */
  execute<T extends Operation>(operation: T, options?: ExecuteOptions): Promise<ResultOf<T>> {
    return this.executeRun([operation], options).then(soleResult);
  }

  /**
   * Executes a *run* in order: operations of one kind on one key. Reads share a read, plain writes
   * share both phases, and updates share a round.
   *
   * @returns the result or the error of each operation
   * @throws {DndError} as {@linkcode execute}, if the run fails as a whole
   */
  async executeRun<T extends Operation>(
    run: readonly T[],
    { r, w, maxValueBytes, signal, priority, onTransfer }: ExecuteOptions = {},
  ): Promise<PromiseSettledResult<ResultOf<T>>[]> {
    const [first] = run;
    if (first === undefined) {
      return [];
    }

    const { key } = first;
    const kind = kindOf(first);
    checkLevel(r);
    checkLevel(w);
    for (const operation of run) {
      checkOperation(operation, maxValueBytes);
      if (operation.key !== key || kindOf(operation) !== kind) {
        throw invalidArgument("Cannot execute a run with different keys or kinds of operations");
      }
      (kind === "read" ? this.#readRate : this.#writeRate).record();
    }

    const context = this.#begin(priority);
    if (kind === "read") {
      const entry = await this.#coordinate(
        (signal) => read(context, key, { r, signal, onTransfer }),
        signal,
      );
      return run.map(() => ({ status: "fulfilled", value: entry as ResultOf<T> }));
    }

    type PlainWrite = WriteOperation & { op: OperationWith<{ kind: "write" }> };
    const writes = run as readonly WriteOperation[];
    const results = await this.#coordinate(
      (signal) =>
        kind === "write"
          ? write(context, key, writes as PlainWrite[], { w, signal })
          : update(context, key, writes, { w, maxValueBytes, signal }),
      signal,
      partitionOf(key),
    );
    return results as PromiseSettledResult<ResultOf<T>>[];
  }

  /**
   * Like a `get`, with the same guarantees and errors, for a caller that does not need the value.
   * Resolves to undefined if the key is absent, deleted or expired.
   */
  async readHeader(key: string, options: HeaderReadOptions = {}): Promise<EntryHeader | undefined> {
    checkLevel(options.r);
    checkOperation({ op: "get", key });
    this.#readRate.record();
    const context = this.#begin();
    return this.#coordinate(
      (signal) => readHeader(context, key, { ...options, signal }),
      options.signal,
    );
  }

  /** How many reads of each level are waiting for a replica to send their value. */
  get waitingReads(): ReadonlyMap<ConsistencyLevel, number> {
    return this.#context.waitingReads;
  }

  /** Whether an operation is known to need a timeout that measures silence. */
  mayTransferLong(operation: Operation, r?: ExecuteOptions["r"]): boolean {
    return mayTransferLong(this.#context, operation, r);
  }

  /** Whether the updates of a key are taking turns with those of other large values. */
  isUpdatingLargeValue(key: string): boolean {
    return this.#context.updates.hasLargeValue(key);
  }

  /**
   * Lists one page of keys in hash order. A scan keeps no state, and can be resumed on any node. It
   * returns every key that exists throughout, and no key twice. At `quorum` it reflects every write
   * and delete that was acknowledged at `quorum` before it began.
   *
   * @throws {DndError} `not-ready`, `quorum-unavailable`, `invalid-argument`
   */
  scan(request: ScanRequest, { r, signal }: CoordinatorReadOptions = {}): Promise<ScanResult> {
    this.#readRate.record();
    const context = this.#begin(request.priority);
    return this.#coordinate((signal) => scan(context, request, { r, signal }), signal);
  }

  /**
   * Lists one page of keys. A page may be shorter than the limit even if more keys follow; only
   * `nextCursor` indicates that. At `quorum` it reflects every write and delete that was
   * acknowledged at `quorum` before it began.
   *
   * @throws {DndError} `not-ready` if some partition has no reachable in-sync replica
   * @throws {DndError} `quorum-unavailable` above `one`, if some partition has too few
   * @throws {DndError} `invalid-argument` if the level is malformed, or exceeds the replicas
   */
  async list(request: ListRequest, signal?: AbortSignal): Promise<ListResult> {
    checkLevel(request.r);
    this.#readRate.record();
    const listPage = needsQuorum(request.r ?? "one") ? listQuorum : list;
    const context = this.#begin(request.priority);
    return this.#coordinate(
      (deadline) => listPage(context, fitToLinks(context, request), deadline),
      signal,
    );
  }

  /**
   * Counts keys on their replicas, as long work. It reads the whole index however small the prefix
   * is. One in-sync replica counts each partition, so even at `quorum` it may miss recent writes.
   *
   * @throws {DndError} `quorum-unavailable`, or `not-ready` at `one`, after 10 s without progress
   */
  count(request: CountRequest): Promise<KeyCount> {
    return this.awaitStart().then(() => count(this.#begin("paced"), request));
  }

  /**
   * Resolves once this node accepts requests. A new node gets a few seconds to reach its seeds.
   *
   * @throws {DndError} `not-ready` if it has not joined a cluster by then, or if the signal aborts
   */
  awaitStart(signal?: AbortSignal): Promise<void> {
    return this.#coordinate(() => Promise.resolve(), signal);
  }

  /** Estimates the number of keys with a prefix from a local sample, to show progress. */
  estimateCount(prefix: string): Promise<number> {
    return estimateCount(this.#context, prefix);
  }

  /**
   * Runs a batch of about 150 `unpaced` writes, no faster than this node and its peers
   * can afford. It waits up to 2 s before the batch, and up to 450 ms afterwards.
   *
   * @throws the error of the batch, or the reason of the signal if it aborts before the batch
   */
  paceWrites<T>(batch: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    return paceWrites(this.#context, batch, signal);
  }

  /**
   * Makes this node the first member of a new cluster, unless it has joined one, and saves its
   * placement. The caller must know that the cluster does not exist: silence does not show that.
   *
   * @param options.isSurvivor whether this node is the last member of a larger cluster, so that its
   *   partitions may be incomplete. `onInitialize` then reports them. Default: false.
   * @throws {DndError} `storage-failed`
   */
  async found({ isSurvivor = false }: { isSurvivor?: boolean } = {}): Promise<void> {
    const { map, placement } = this.#context;
    if (!placement.hasJoined) {
      placement.setReplicationFactor(this.#options.replicationFactor, map.clock.now());
      // A joiner must find this node in the table, or it would take itself for the sole member.
      placement.transition("startBootstrap", ALL_PARTITIONS);
      // The rebalancer reports any partition that it finds without an in-sync replica as lost.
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
   * @param options.isMoving whether the entries come from another cluster, and so cannot be
   *   outdated in this one. Default: false.
   * @throws {DndError} `invalid-request` if the table exceeds a limit; `storage-failed`
   */
  async join(
    table: RoutingTableMessage,
    { isMoving = false }: { isMoving?: boolean } = {},
  ): Promise<void> {
    const { map } = this.#context;
    // The horizon may advance before the members know this node, and must not pass the entries that
    // it brings. A time in the future counts as no pass, and the first pass replaces it.
    const required = requiredCleanAt(table.horizon?.timeMs ?? 0);
    const hour = Math.floor(map.clock.now() / HOUR_MS) * HOUR_MS;
    const cleanAt = map.size > 0 ? Math.max(hour, required) + TOMBSTONE_GRACE_MS : required;
    const isNew = map.cleanAt === 0 && map.size === 0;
    const makesPasses = this.#options.isEphemeral !== true;
    if (makesPasses && (isNew || isMoving) && map.cleanAt !== cleanAt) {
      await map.saveCleanAt(cleanAt);
    }

    if (isMoving) {
      // The new replicas lack all old values, which must not count as proof that they were deleted.
      this.#context.placement.states.clearDamaged(ALL_PARTITIONS);
    }

    map.purgeHorizon = 0;
    this.#context.placement.join(table);
    this.#maintenance.clusterChanged();
    this.discoveryStarted();
    this.membersChanged();
    await this.#context.placement.save();
  }

  /** Call this once gossip is running, so that a slow start is not mistaken for silent peers. */
  discoveryStarted(): void {
    this.#startupGate.restart();
    this.#maintenance.restartDiscovery();
  }

  /** Call this whenever the result of `options.peers()` or `options.isLoadingMembers()` changes. */
  membersChanged(): void {
    this.#context.placement.updateAssignment();
    this.#context.rpc.membersChanged();
    this.#clockSync.membersChanged();
    this.changeFeed.membersChanged();
    this.#context.hintDelivery.membersChanged();
    this.#context.heartbeats.membersChanged();
    this.#maintenance.wakeUp();
  }

  /** Call this when a member has left or was forgotten. Quorums then no longer include it. */
  async memberRemoved(id: string): Promise<void> {
    this.#context.placement.removeMember(id);
    await this.#saveAndRebalance();
  }

  /**
   * Call this before removing a member that no operator has given up. For a week, the cluster then
   * keeps the tombstones that it needs to return with its data.
   *
   * @throws {DndError} `storage-failed`
   */
  holdHorizon(member: Peer): Promise<void> {
    return this.#maintenance.replacement.holdHorizon(member);
  }

  /**
   * Stops keeping tombstones for one of the {@linkcode replacedMembers}. Other ids are ignored.
   *
   * @throws {DndError} `storage-failed`
   */
  releaseHorizon(memberId: string): Promise<void> {
    return this.#maintenance.horizon.release(memberId);
  }

  /**
   * Call this when the cluster has forgotten this node in its absence. Its entries stay, unless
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
   * @throws {DndError} `timeout` if the signal aborts first
   */
  async decommission(signal?: AbortSignal): Promise<void> {
    await decommission(this.#context, this.#maintenance, signal);
    await this.#maintenance.horizon.releaseOwnHold();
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
    return this.#maintenance.replacement.isCoveredByOthers(memberId);
  }

  /**
   * The milliseconds until this node replaces a member that is down, unless that is unsafe.
   * Negative once the member is overdue, and undefined if no replacement is scheduled.
   */
  replacementDueInMs(memberId: string): number | undefined {
    return this.#maintenance.replacement.dueInMs(memberId);
  }

  /** The ids of the members that a partition is assigned to, in order of preference. */
  preferenceList(partition: number): readonly string[] {
    return this.#context.placement.preferenceList(partition);
  }

  /** This node's problems with its disk, its clock, its peers and rebalancing. */
  async issues(): Promise<Issue[]> {
    const local = await localIssues(this.#context);
    const others = this.#options.otherIssues?.() ?? [];
    const isExplained = ({ code, member }: Issue) =>
      code === "peer-unreachable" && others.some((other) => other.member === member);

    return [
      ...others,
      ...this.#maintenance.issues.filter((issue) => !isExplained(issue)),
      ...local,
      ...this.#clockSync.issues,
    ];
  }

  /** The version of a key on each of its replicas. */
  inspectKey(key: string): Promise<ReplicaReport[]> {
    return inspectKey(this.#context, key);
  }

  /**
   * The health of the cluster according to what the members have reported in their heartbeats. It
   * costs no RPC, but may be a few seconds older than that of {@linkcode clusterStatus}.
   */
  reportedHealth(): ClusterHealth {
    return assessHealth(this.#context.placement, this.#context.heartbeats.reachableMembers());
  }

  /** How far a peer's clock is ahead of this node's, in milliseconds. Undefined if unknown. */
  clockOffsetOf(peerId: string): number | undefined {
    return this.#clockSync.offsetOf(peerId);
  }

  /** Whether a peer has reported that it cannot reach this node. */
  isUnreachableFrom(peerId: string): boolean {
    const selfId = this.#context.placement.self.id;
    return this.#context.reports.get(peerId)?.unreachableIds.includes(selfId) === true;
  }

  /** Queries every member, and returns their statuses and the health of the cluster. */
  async clusterStatus(): Promise<ClusterStatus> {
    return collectClusterStatus(this.#context, await this.#localStatus());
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
    await this.#maintenance.close();
    const hasHandedOff = await withdraw(this.#context, { isNewcomer: this.#isNewcomer });
    await this.#context.hintDelivery.flush();
    const shouldLeave = this.#isNewcomer && hasHandedOff;
    if (shouldLeave) {
      await this.#maintenance.horizon.releaseOwnHold();
    }
    return shouldLeave;
  }

  /** Stops the background work. Later requests fail with the reason, by default `closed`. */
  async close(reason?: Error): Promise<void> {
    this.#startupGate.close(reason);
    this.#clockSync.close();
    this.#context.heartbeats.close();
    this.changeFeed.close();
    this.#context.rpc.close();
    await Promise.all([this.#maintenance.close(), this.#context.hintDelivery.close()]);
    // This save only updates the store's commit number in the seal. Ignoring a failure is safe,
    // because the previous snapshot remains valid.
    await this.#context.placement.save().catch(() => undefined);
  }

  /** Returns the context for an operation, and records it as a request unless it is long work. */
  #begin(priority: Priority = "client"): NodeComponents {
    if (priority !== "client") {
      return { ...this.#context, priority };
    }
    this.#context.pacer.recordRequest();
    return this.#context;
  }

  /**
   * Runs a client request through the startup gate, with a default timeout.
   *
   * @param writesTo the partition that the request writes to; absent for a read
   */
  async #coordinate<T>(
    request: (signal: AbortSignal) => Promise<T>,
    callerSignal: AbortSignal | undefined,
    writesTo?: number,
  ): Promise<T> {
    const { quarantine } = this.#context;
    const isReadOnly = writesTo === undefined;
    const run = (signal: AbortSignal) =>
      this.#startupGate.run(() => quarantine.guard(() => request(signal), { isReadOnly }), {
        signal,
        writesTo,
      });

    // The startup gate and the quorums have no limits of their own on the requests that wait there.
    if (this.#requestsInFlight >= MAX_QUEUED_ITEMS) {
      const message = `Overloaded: ${MAX_QUEUED_ITEMS} requests are in progress. Retry later`;
      throw new DndError("too-many-requests", message);
    }

    this.#requestsInFlight++;
    try {
      // A cached read needs no I/O, so a caller's loop could otherwise starve the event loop.
      if (writesTo === undefined && ++this.#readCount % READS_PER_YIELD === 0) {
        await new Promise((resolve) => setImmediate(resolve));
      }

      if (callerSignal !== undefined) {
        return await run(callerSignal);
      }
      return await this.#defaultDeadlines.run(run);
    } catch (cause) {
      if (cause instanceof DndError && cause.code === "quorum-unavailable") {
        this.events.emit("quorumFailure", writesTo === undefined ? "read" : "write");
      }
      throw cause;
    } finally {
      this.#requestsInFlight--;
    }
  }

  async #localStatus(): Promise<RpcResponse<"GetStatus">> {
    const { map, placement, tasks } = this.#context;
    const disk = await this.#diskSampler.sample();
    return {
      ...disk,
      inSyncPartitions: placement.states.inSync.toBytes(),
      keyCount: map.size,
      tombstoneCount: map.tombstoneCount,
      pendingPartitions: this.pendingPartitions,
      issues: await this.issues(),
      tasks: tasks.progress,
      credentials: this.#options.credentials?.(),
      readsPerSecond: this.#readRate.perSecond,
      writesPerSecond: this.#writeRate.perSecond,
    };
  }

  async #saveAndRebalance(): Promise<void> {
    await this.#context.placement.save();
    this.#maintenance.wakeUp();
  }
}
