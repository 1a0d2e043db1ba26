// The background loop of a node. Each cycle runs discovery, anti-entropy and rebalancing in turn:
//
//     recover a lost routing table -> start bootstraps -> sync with peers -> finish transfers
//
// Rebalancing tells anti-entropy which partitions to sync with which peers, and decides from the
// results which transfers are complete. A cycle also starts the work that runs beside the loop:
// hints, the sweep of registers, bulk copies and purges.
import { setMaxListeners } from "node:events";
import type { Issue } from "@dnd/api";
import { performance, Semaphore, sleep } from "@dnd/async";
import { rebuildFromReplicas } from "./anti_entropy/rebuild.ts";
import { AntiEntropyScheduler, type CycleResult } from "./anti_entropy/scheduler.ts";
import { RegisterSweeper } from "./atomic/register_sweeper.ts";
import type { NodeContext } from "./context.ts";
import type { Heartbeats } from "./heartbeat/heartbeats.ts";
import type { HintDelivery } from "./hints/hint_delivery.ts";
import { type HorizonOptions, PurgeHorizon } from "./horizon/purge_horizon.ts";
import { displayName } from "./peer.ts";
import type { ReplicationFactor } from "./placement/consistent_hashing.ts";
import { ALL_PARTITIONS } from "./placement/partition_set.ts";
import { needsTransfer } from "./rebalance/attempt.ts";
import { Discovery } from "./rebalance/discovery.ts";
import { Rebalancer, type RebalancerOptions } from "./rebalance/rebalancer.ts";
import { ReplacementMonitor, type ReplacementOptions } from "./rebalance/replacement.ts";
import { waitForDigests } from "./replica/digests.ts";
import { OUTDATED_MESSAGE } from "./replica/quarantine.ts";
import { clearHandedOffDamage } from "./replica/suspect_values.ts";
import { publicReason } from "./rpc/transport.ts";
import { TransferProgress } from "./status/transfer_progress.ts";

const CYCLE_INTERVAL_MS = 1_000;

/** The shorter interval while repairs are waiting. */
const BACKLOG_INTERVAL_MS = 100;

/** After a longer pause, a node may have missed writes, like one that has restarted. */
const LONG_PAUSE_MS = 10_000;

export interface MaintenanceOptions extends RebalancerOptions, HorizonOptions {
  /** The replication factor of a new cluster. A node that joins one adopts the cluster's. */
  replicationFactor: ReplicationFactor;
  /** Enables automatic re-replication. Default: a member that is down keeps its partitions. */
  replacement?: ReplacementOptions | undefined;
}

interface MaintenanceContext extends NodeContext {
  hintDelivery: HintDelivery;
  heartbeats: Heartbeats;
}

export class MaintenanceLoop {
  readonly replacement: ReplacementMonitor;
  readonly horizon: PurgeHorizon;
  readonly #context: MaintenanceContext;
  readonly #discovery: Discovery;
  readonly #antiEntropy: AntiEntropyScheduler;
  readonly #rebalancer: Rebalancer;
  readonly #progress: TransferProgress;
  readonly #sweeper: RegisterSweeper;
  readonly #cycleMutex = new Semaphore(1);
  readonly #shutdown = new AbortController();
  readonly #running: Promise<void>;
  #lastCycleError: Error | undefined;
  #hasCaughtUp = false;
  #hasBeenInSync = false;
  /** Aborted if the next cycle should start without delay. */
  #wakeUp = new AbortController();

  constructor(context: MaintenanceContext, options: MaintenanceOptions) {
    const { hintDelivery, heartbeats } = context;
    const { replicationFactor, replacement } = options;
    // Disable the listener warning, because RPCs to all peers may listen to this signal at once.
    setMaxListeners(0, this.#shutdown.signal);

    this.#context = context;
    this.#discovery = new Discovery(context, replicationFactor);
    this.#antiEntropy = new AntiEntropyScheduler(context, hintDelivery, heartbeats);
    this.#rebalancer = new Rebalancer(context, {
      ...options,
      betweenCycles: (run) => this.#cycleMutex.run(run),
    });
    this.#progress = new TransferProgress(context);
    this.replacement = new ReplacementMonitor(context, heartbeats, replacement);
    this.horizon = new PurgeHorizon(context, heartbeats, options);
    this.#sweeper = new RegisterSweeper(context);
    context.pauses.onResume((durationMs) => {
      if (durationMs > LONG_PAUSE_MS) {
        context.placement.transition("markLagging", ALL_PARTITIONS);
        this.restartDiscovery();
        this.replacement.restartTimers();
      }
    });
    this.#running = this.#run();
  }

  /** How many partitions this node still has to bootstrap, catch up on, hand off or purge. */
  get pendingPartitions(): number {
    const { placement } = this.#context;
    if (!placement.hasJoined) {
      return ALL_PARTITIONS.length;
    }

    const isPending = (partition: number) =>
      needsTransfer(this.#context, partition) ||
      placement.states.isPurging(partition) ||
      placement.states.stateOf(partition) === "lagging";
    return ALL_PARTITIONS.filter(isPending).length;
  }

  /** How many of its assigned partitions this node still has to bootstrap or catch up on. */
  get partitionsBehind(): number {
    const { placement } = this.#context;
    if (!placement.hasJoined) {
      return ALL_PARTITIONS.length;
    }

    const isBehind = (partition: number) =>
      placement.isAssigned(partition) && placement.states.stateOf(partition) !== "caught-up";
    return ALL_PARTITIONS.filter(isBehind).length;
  }

  /** Whether, at some point since it started, all its assigned partitions have been in sync. */
  get hasBeenInSync(): boolean {
    const { placement } = this.#context;
    const isInSyncIfAssigned = (partition: number) =>
      placement.states.isInSync(partition) || !placement.isAssigned(partition);
    return this.#hasBeenInSync || (placement.hasJoined && ALL_PARTITIONS.every(isInSyncIfAssigned));
  }

  /** Whether, at some point since it started, all its assigned partitions have been caught up. */
  get hasCaughtUp(): boolean {
    return this.#hasCaughtUp || this.partitionsBehind === 0;
  }

  /** The unreachable peers, and what kept the last cycle from finishing its work. */
  get issues(): Issue[] {
    const { placement, rpc } = this.#context;
    const unreachable = placement.peers.filter(
      (peer) => !peer.isAlive || rpc.to(peer).link.failure !== undefined,
    );
    const { blockingPeerIds } = this.#rebalancer;
    const blocking = blockingPeerIds.size > 0 && this.pendingPartitions > 0 ? blockingPeerIds : [];
    const peerIds = new Set([...unreachable.map(({ id }) => id), ...blocking]);

    // Prefer the link monitor's issue for a peer. On a flaky link the circuit breaker keeps opening
    // and closing, so an issue that depends on it would come and go.
    const { issues } = this.#context.heartbeats.links;
    const otherIds = [...peerIds].filter((id) => !issues.some(({ member }) => member === id));
    issues.push(...otherIds.flatMap((id) => this.#peerIssue(id) ?? []));
    issues.push(...this.replacement.issues, ...this.horizon.issues);
    if (this.#context.quarantine.isOutdated) {
      issues.unshift({ code: "sync-failed", message: OUTDATED_MESSAGE });
    }
    if (this.#lastCycleError !== undefined) {
      const message = `Anti-entropy failed: ${publicReason(this.#lastCycleError)}`;
      issues.unshift({ code: "sync-failed", message });
    }
    // Pass on every live peer's failure as a possible cause of a stall. `blockingPeerIds` does not
    // cover a lagging replica whose repair sessions keep failing.
    const failures = placement.livePeers.flatMap(({ id }) => this.#peerIssue(id) ?? []);
    return [...issues, ...this.#progress.issues([...issues, ...failures])];
  }

  /** Records that this node has joined another cluster, with which it has yet to catch up. */
  clusterChanged(): void {
    this.#hasCaughtUp = false;
    this.#hasBeenInSync = false;
  }

  /** Restarts the discovery period, and ignores the results of the running repair sessions. */
  restartDiscovery(): void {
    this.#discovery.restart();
    this.#antiEntropy.discardSessionsInFlight();
  }

  /** Starts the next cycle without delay, because the members or the assignment have changed. */
  wakeUp(): void {
    this.#antiEntropy.membersChanged();
    this.replacement.membersChanged();
    this.horizon.membersChanged();
    this.#wakeUp.abort();
  }

  /** Abandons the current cycle, and stops the loop. */
  async close(): Promise<void> {
    this.#shutdown.abort();
    this.wakeUp();
    await this.#running;
    this.#progress.close();
    await Promise.all([this.#sweeper.idle(), this.#rebalancer.idle()]);
  }

  async #run(): Promise<void> {
    const { signal } = this.#shutdown;
    while (!signal.aborted) {
      let delayMs = CYCLE_INTERVAL_MS;
      try {
        delayMs = await this.#cycleMutex.run(() => this.#runCycle(signal));
        this.#lastCycleError = undefined;
      } catch (error) {
        if (signal.aborted) {
          return;
        }
        // Report the error, such as a full or failing disk, and try again in the next cycle.
        this.#lastCycleError = error as Error;
        this.#context.events.emit("syncFailure", { error: this.#lastCycleError });
      }

      this.#hasCaughtUp = this.hasCaughtUp;
      this.#hasBeenInSync = this.hasBeenInSync;
      // Sleep even after a wake-up call, for 0 ms, so that the event loop runs between two cycles.
      await (this.#wakeUp.signal.aborted ? sleep(0) : sleep(delayMs, this.#wakeUp.signal));
      this.#wakeUp = new AbortController();
    }
  }

  /** Returns the delay before the next cycle, in milliseconds. */
  async #runCycle(signal: AbortSignal): Promise<number> {
    const { map, placement } = this.#context;
    this.#context.hintDelivery.start();
    if (placement.hasUnsavedChanges) {
      await placement.save();
    }

    // Wait for a peer or the end of discovery, or this node would assign every partition to itself.
    if (placement.peers.length === 0 && !this.#discovery.isComplete) {
      return CYCLE_INTERVAL_MS;
    }
    if (!placement.hasJoined) {
      await this.#discovery.recoverRoutingTable(signal);
    }
    if (!placement.hasJoined) {
      return CYCLE_INTERVAL_MS;
    }
    if (this.#context.quarantine.isOutdated) {
      await this.#quarantineOutdated(signal);
      return CYCLE_INTERVAL_MS;
    }
    await placement.computeAssignment();
    this.#progress.startCycle();
    await this.#rebalancer.startBootstraps();
    await clearHandedOffDamage(this.#context);
    this.#sweeper.runIfDue(signal);

    const canPull = !(await map.disk.isFull());
    await waitForDigests(map);
    await this.#rebalancer.considerFileCopy(signal);
    const plan = this.#rebalancer.planCycle({ canPull, signal }, this.#hasHeardFromAllPeers);
    const comparedAt = performance.now();
    const { sessions, reconciled, hasBacklog } = await this.#antiEntropy.runCycle(plan);
    for (const [peerId, partitions] of reconciled) {
      this.horizon.repairPass?.recordReconciled(peerId, partitions, comparedAt);
    }

    if (this.#discovery.isComplete) {
      this.#catchUpIsolated(sessions, { isDiskFull: !canPull });
    }

    const hasProgressed = await this.#rebalancer.finishTransfers(
      plan,
      sessions,
      this.#hasHeardFromAllPeers,
    );

    if (map.isUnrecoverable) {
      await rebuildFromReplicas(this.#context, { signal });
    }
    await this.replacement.replaceOverdueMember(signal);
    await this.replacement.clearOrphanedRegistrations();
    if (!this.#context.quarantine.isOutdated) {
      await this.horizon.update(this.#sweeper.sweptUpTo);
    }

    if (hasProgressed) {
      return 0;
    }
    return hasBacklog ? BACKLOG_INTERVAL_MS : CYCLE_INTERVAL_MS;
  }

  async #quarantineOutdated(signal: AbortSignal): Promise<void> {
    const { placement, quarantine } = this.#context;
    // Mark all partitions as out of sync, and save that before removing any entry. A crash could
    // otherwise leave an empty replica that claims to be in sync.
    if (placement.transition("markOutOfSync", ALL_PARTITIONS)) {
      await placement.save();
    }

    // Wait for the running sweep and requests. They may have read an outdated entry, which the
    // peers would accept if it were sent after the quarantine. Entries that are already in a send
    // queue are safe: they carry the old `repairedAt`, so the peers refuse them.
    await this.#sweeper.idle();
    await quarantine.awaitReaders(signal);

    const restorable = this.horizon.findRestorable();
    if (restorable !== undefined) {
      await quarantine.moveOutdated(restorable, signal);
    }
  }

  get #hasHeardFromAllPeers(): boolean {
    return this.#discovery.isComplete && this.#antiEntropy.hasReachedAllLivePeers;
  }

  /**
   * Marks a lagging partition as caught up if its other replicas are all down or bootstrapping, so
   * that nothing waits for a repair that cannot happen. With a full disk, this node may have
   * refused writes for days, so only partitions without any other replica qualify.
   */
  #catchUpIsolated(
    sessions: CycleResult["sessions"],
    { isDiskFull }: { isDiskFull: boolean },
  ): void {
    const { placement } = this.#context;
    const isBootstrapping = (id: string, partition: number) =>
      sessions.get(id)?.outcomes[partition]?.isPeerInSync === false;
    const isolated = placement.states.lagging
      .toArray()
      .filter(
        (partition) =>
          placement.liveReplicas(partition).every(({ id }) => isBootstrapping(id, partition)) &&
          (!isDiskFull || placement.routingTable.replicasOf(partition).length === 1),
      );
    placement.transition("catchUp", isolated);
  }

  #peerIssue(id: string): Issue | undefined {
    const peer = this.#context.placement.findPeer(id);
    if (peer === undefined) {
      return { code: "peer-unknown", message: `Waiting to discover member ${id}`, member: id };
    }
    if (!peer.isAlive) {
      const message = `${displayName(peer)} is down or unreachable`;
      return { code: "peer-unreachable", message, member: id };
    }

    const { failure } = this.#context.rpc.to(peer).link;
    if (failure !== undefined) {
      const message = `${displayName(peer)} is alive, but RPCs to it fail: ${failure.message}`;
      return { code: "peer-unreachable", message, member: id };
    }

    const error = this.#antiEntropy.lastErrorOf(id);
    if (error === undefined) {
      return undefined;
    }
    const message = `Cannot sync with ${displayName(peer)}: ${publicReason(error)}`;
    return { code: "sync-failed", message, member: id };
  }
}
