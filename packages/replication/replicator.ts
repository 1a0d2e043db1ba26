import { EventEmitter } from "node:events";
import { Pacer, TaskList } from "@dnd/async";
import type { JournalPage } from "@dnd/protocol";
import { BackupSync } from "./anti_entropy/backup_sync.ts";
import { ExportJournal, type ExportJournalOptions } from "./backup/export_journal.ts";
import {
  beginJournal,
  type EndedRecords,
  type JournalOptions,
  readJournal,
} from "./backup/journal.ts";
import type { ChangeFeed } from "./changes/change_feed.ts";
import {
  type ComponentOptions,
  createComponents,
  type RunningComponents,
  startComponents,
} from "./components.ts";
import type { ReplicationEmitter } from "./events.ts";
import type { Admission } from "./gate/admission.ts";
import type { GateOptions } from "./gate/gate.ts";
import { createRpcHandler, type FoundingHandlers } from "./handlers.ts";
import type { MaintenanceOptions } from "./maintenance.ts";
import { Membership } from "./membership.ts";
import { NodeStatus, type StatusOptions } from "./node_status.ts";
import { Placement } from "./placement/placement.ts";
import { type SealOptions, PlacementSeal } from "./placement/placement_seal.ts";
import type { Quarantine } from "./replica/quarantine.ts";
import { RequestCoordinator } from "./request_coordinator.ts";
import type { RpcHandler } from "./rpc/transport.ts";

export interface ReplicatorOptions
  extends ComponentOptions, GateOptions, SealOptions, MaintenanceOptions, StatusOptions {
  /** Pass the same one to the store, so that all long work takes turns. Default: a new one. */
  pacer?: Pacer;
  /** Pass the same list to the store, so that the status shows its tasks. Default: a new one. */
  tasks?: TaskList;
  /** Returns the caller's handlers of `Join` and `PrepareInit`. Default: both are refused. */
  founding?: () => FoundingHandlers | undefined;
}

/**
 * One node of a replicated store. It coordinates client requests, serves the RPCs of its peers, and
 * runs anti-entropy and rebalancing in the background. The member list, storage and the network are
 * supplied by the caller; the module documentation has an example.
 */
export class Replicator {
  /** Reads, writes, updates and lists. */
  readonly coordinator: RequestCoordinator;
  /** Founding, joining and leaving a cluster, and the changes of its members. */
  readonly membership: Membership;
  /** Progress, issues and health. */
  readonly status: NodeStatus;
  /** The changes that clients make anywhere in the cluster. */
  readonly changeFeed: ChangeFeed;
  /** Where a server queues or sheds the requests of its network clients. */
  readonly admission: Admission;
  /** Events for metrics and logs. */
  readonly events: ReplicationEmitter = new EventEmitter();
  /** Executes a peer's encoded request, and resolves to the encoded response. */
  readonly handleRpc: RpcHandler;
  /** Measures this node's absence from its cluster, for {@linkcode Membership.rejoin}. */
  readonly quarantine: Pick<Quarantine, "isOutdated" | "lastInMajorityAt" | "observePeers">;
  /** What this node has found in its saved placement, and what the caller must keep beside it. */
  readonly seal: Readonly<Pick<PlacementSeal, "problem" | "storeId" | "expectsPeers">>;
  readonly #components: RunningComponents;

  constructor(options: ReplicatorOptions) {
    const { map, founding, pacer = new Pacer(), tasks = new TaskList() } = options;
    const seal = new PlacementSeal(map, options);
    const placement = new Placement(seal.placementOptions);
    placement.states.markComplete(seal.unconfirmedPartitions);
    const isNewcomer = placement.states.registered.size === 0 && seal.problem !== "corrupted";

    const context = createComponents(placement, this.events, { ...options, pacer, tasks });
    const components = startComponents(context, options);
    this.#components = components;
    this.coordinator = new RequestCoordinator(context, components.gate);
    this.admission = components.gate.admission;
    this.membership = new Membership(components, { ...options, isNewcomer });
    this.status = new NodeStatus(components, this.coordinator, options);
    this.changeFeed = context.changeFeed;
    this.quarantine = context.quarantine;
    this.seal = seal;
    const localStatus = () => this.status.localStatus();
    const handleRpc = createRpcHandler({
      ...context,
      founding,
      activity: options.activity,
      localStatus,
    });
    this.handleRpc = (...args) => {
      this.recordProgress();
      return handleRpc(...args);
    };

    if (seal.problem !== undefined) {
      // Save the downgraded placement at once. If the store is an older copy, new writes would soon
      // raise its commit number to the one in the saved placement, and the next start would not
      // detect the problem. Ignoring a failure is safe, because the maintenance loop retries the
      // save.
      placement.save().catch(() => undefined);
    }
  }

  /** Begins to bring the local store up to date, so that a snapshot of it is a backup. */
  beginBackup(): BackupSync {
    return new BackupSync(this.#components);
  }

  /**
   * Returns the transactions that a backup need not read, and has the cluster keep the values of
   * later ones. Call it before the backup pulls or reads any key, and pass the result to
   * `readJournal`. If the backup fails before that, dispose of the result.
   */
  listEndedRecords(): Promise<EndedRecords> {
    return beginJournal({ ...this.#components, priority: "unpaced" });
  }

  /** Yields the recent transactions of the cluster. Call it after taking a backup's snapshot. */
  readJournal(options: JournalOptions): AsyncGenerator<JournalPage, void> {
    return readJournal(this.#components, options);
  }

  /** Returns what keeps the transactions in an export whole. */
  exportJournal(options: ExportJournalOptions): ExportJournal {
    return new ExportJournal({ ...this.#components, priority: "unpaced" }, options);
  }

  /**
   * Notes that the process is running. Call it for each request before that is queued: one turn of
   * an overloaded event loop can take as long as a pause, which would make its writes overdue.
   */
  recordProgress(): void {
    this.#components.pauses.recordProgress();
  }

  /** Stops the background work. Later requests fail as `closed`. */
  async close(): Promise<void> {
    const { gate, clockSync, heartbeats, rpc, maintenance, hintDelivery } = this.#components;
    gate.startup.close();
    this.#components.pauses.stop();
    this.#components.intentWatchdog.close();
    this.#components.shrinker.close();
    for (const component of [clockSync, heartbeats, this.changeFeed, rpc]) {
      component.close();
    }
    await Promise.all([maintenance.close(), hintDelivery.close()]);
    // Save the placement to update the store's commit number in the seal. Ignoring a failure is
    // safe, because the previous saved placement remains valid.
    await this.#components.placement.save().catch(() => undefined);
  }
}
