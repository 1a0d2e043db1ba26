import type { Issue } from "@dnd/api";
import type { Messages, RpcResponse } from "@dnd/protocol";
import type { RunningComponents } from "./components.ts";
import { needsQuorum } from "./coordinator/exchange/levels.ts";
import {
  catchingUpIssue,
  type ClusterStatus,
  collectClusterStatus,
  inspectKey,
  localIssues,
  type ReplicaReport,
} from "./status/diagnostics.ts";
import { DiskSampler } from "./status/disk_sampler.ts";
import { type ClusterHealth, memoizeHealth } from "./status/health.ts";
import type { ReachOptions } from "./heartbeat/heartbeats.ts";
import type { Link } from "./link/link.ts";
import type { Peer } from "./peer.ts";
import { PartitionSet } from "./placement/partition_set.ts";
import type { RequestCoordinator } from "./request_coordinator.ts";

/** The timeout of `GetActivity`. It is long, because the member of interest may be overloaded. */
const ACTIVITY_TIMEOUT_MS = 3_000;

/** A link to a peer, for a caller that must notice silence sooner than heartbeats do. */
export type PeerContact = Pick<Link, "ping" | "hasUnansweredPing" | "pingedAt" | "expectedPingMs">;

export interface StatusOptions {
  /**
   * Returns issues of the caller, which this node reports with its own. An issue that names a
   * member explains why that member is unreachable, and replaces `peer-unreachable`.
   */
  otherIssues?: () => Issue[];
  /** Returns the state of the caller's credentials, which this node reports in its status. */
  credentials?: () => Messages["CredentialStatus"];
  /** Returns what the caller has recorded of its clients, for `GetActivity`. Default: nothing. */
  activity?: () => RpcResponse<"GetActivity">;
}

/** What this node can tell an operator about itself and its cluster. */
export class NodeStatus {
  readonly #context: RunningComponents;
  readonly #coordinator: RequestCoordinator;
  readonly #options: StatusOptions;
  readonly #diskSampler: DiskSampler;
  readonly #assessHealth: ReturnType<typeof memoizeHealth>;
  #hasReconnected = false;

  constructor(context: RunningComponents, coordinator: RequestCoordinator, options: StatusOptions) {
    this.#context = context;
    this.#coordinator = coordinator;
    this.#options = options;
    this.#diskSampler = new DiskSampler(context.map.disk);
    this.#assessHealth = memoizeHealth(context.placement);
  }

  /** How many partitions this node still has to bootstrap, catch up on, or hand off. */
  get pendingPartitions(): number {
    return this.#context.maintenance.pendingPartitions;
  }

  /** The partitions for which this node counts in quorums, in ascending order. */
  get inSyncPartitions(): number[] {
    return this.#context.placement.states.inSync.toArray();
  }

  /** How many keys this node has yet to send to replicas that have missed a write of them. */
  get pendingHints(): number {
    return this.#context.hints.size;
  }

  /** For how long this node has had its oldest intent of a transaction. 0 if it has none. */
  get oldestTransactionLockAgeMs(): number {
    return this.#context.intents.oldestAgeMs;
  }

  /**
   * Whether this node has caught up with its assigned partitions since it started. Once true, it
   * stays true, whatever rebalancing other members cause later.
   */
  get hasCaughtUp(): boolean {
    return this.#context.maintenance.hasCaughtUp;
  }

  /**
   * Whether this node has become able to serve its default level. Once true, it stays true.
   *
   * A quorum needs replicas that are in sync, and finds the writes that this one has missed on the
   * others. That does not hold at the level `one`. Nor does it with two replicas, where the other
   * has gone on alone, and may be the next to stop.
   */
  get hasBecomeReady(): boolean {
    const { placement, maintenance, pauses } = this.#context;
    const needsRepair =
      !needsQuorum(this.#coordinator.defaultLevel) || placement.preferenceList(0).length === 2;
    const hasData = needsRepair ? maintenance.hasCaughtUp : maintenance.hasBeenInSync;

    // Give the peers time to learn that this node is back. A rollout would otherwise stop the next
    // member while they still take this one for down, and their requests would degrade.
    this.#hasReconnected ||= !pauses.isReconnecting || this.#isReachedByAll;
    return hasData && this.#hasReconnected;
  }

  get #isReachedByAll(): boolean {
    const { placement, reports } = this.#context;
    const reachesThisNode = ({ id }: Peer) =>
      reports.get(id)?.unreachableIds.includes(placement.self.id) === false;
    return placement.peers.length === 0
      ? placement.isSoleMember
      : placement.peers.every(reachesThisNode);
  }

  /** How many of its assigned partitions this node still has to bootstrap or catch up on. */
  get partitionsBehind(): number {
    return this.#context.maintenance.partitionsBehind;
  }

  /**
   * Tombstones from before this time are purged, in milliseconds since the Unix epoch. In a healthy
   * cluster it is one to three hours old. Undefined until all members have made their first repair
   * pass, and in an ephemeral cluster.
   */
  get purgeHorizon(): number | undefined {
    const { time } = this.#context.placement.routingTable.horizon;
    return time === 0 ? undefined : time;
  }

  /** This node's problems with its disk, its clock, its peers and rebalancing. */
  async issues(): Promise<Issue[]> {
    const { map, placement, maintenance, clockSync } = this.#context;
    const local = await localIssues(this.#context);
    const others = this.#options.otherIssues?.() ?? [];
    const isExplained = ({ code, member }: Issue) =>
      code === "peer-unreachable" && others.some((other) => other.member === member);

    // Report the writes that a restarted node has missed, which a rolling restart waits for.
    const isCatchingUp = !maintenance.hasCaughtUp && !placement.states.lagging.isEmpty;
    return [
      ...(isCatchingUp ? [catchingUpIssue(maintenance.partitionsBehind, map.recordCount)] : []),
      ...others,
      ...maintenance.issues.filter((issue) => !isExplained(issue)),
      ...local,
      ...clockSync.issues,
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
  reportedHealth(options?: ReachOptions): ClusterHealth {
    return this.#assessHealth(this.#context.heartbeats.reachableMembers(options));
  }

  /**
   * The ids of the members that this node reaches according to its heartbeats, including its own,
   * with the partitions for which each is in sync and can store writes.
   */
  reachableReplicas(options?: ReachOptions): Map<string, PartitionSet> {
    const replicas = new Map<string, PartitionSet>();
    for (const [id, { inSync, isWritable }] of this.#context.heartbeats.reachableMembers(options)) {
      replicas.set(id, isWritable ? inSync : PartitionSet.of([]));
    }
    return replicas;
  }

  /** The link to each peer by its id, or undefined for a peer that is down. */
  contacts(): Map<string, PeerContact | undefined> {
    const { placement, rpc } = this.#context;
    return new Map(
      placement.peers.map((peer) => [peer.id, peer.isAlive ? rpc.to(peer).link : undefined]),
    );
  }

  /** How far a peer's clock is ahead of this node's, in milliseconds. Undefined if unknown. */
  clockOffsetOf(peerId: string): number | undefined {
    return this.#context.clockSync.offsetOf(peerId);
  }

  /** Whether a peer has reported that it cannot reach this node. */
  isUnreachableFrom(peerId: string): boolean {
    const selfId = this.#context.placement.self.id;
    return this.#context.reports.get(peerId)?.unreachableIds.includes(selfId) === true;
  }

  /** Queries every member, and returns their statuses and the health of the cluster. */
  async clusterStatus(): Promise<ClusterStatus> {
    return collectClusterStatus(this.#context, await this.localStatus());
  }

  /** Asks a peer for its busiest keys and slow operations. Undefined if it does not answer. */
  async activityOf(peerId: string): Promise<RpcResponse<"GetActivity"> | undefined> {
    const { placement, rpc } = this.#context;
    const peer = placement.findPeer(peerId);
    if (peer?.isAlive !== true) {
      return undefined;
    }
    const response = rpc.to(peer).call("GetActivity", {}, { timeoutMs: ACTIVITY_TIMEOUT_MS });
    // Ignoring the error is safe: the caller lists the members without an answer.
    return response.catch(() => undefined);
  }

  /** Answers the `GetStatus` RPC. */
  async localStatus(): Promise<RpcResponse<"GetStatus">> {
    const { map, placement, tasks } = this.#context;
    const disk = await this.#diskSampler.sample();
    return {
      ...disk,
      inSyncPartitions: placement.states.inSync.toBytes(),
      keyCount: map.size,
      tombstoneCount: map.deletedKeyCount,
      pendingPartitions: this.pendingPartitions,
      purgingPartitions: placement.states.released.size,
      issues: await this.issues(),
      tasks: tasks.progress,
      cache: map.cache.status(),
      credentials: this.#options.credentials?.(),
      ...this.#coordinator.stats.rates,
      degraded: this.#coordinator.stats.degraded,
    };
  }
}
