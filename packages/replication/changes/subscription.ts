// A watched node's side of the change feed: it long-polls every peer for its reports.
//
// Reports are lost when a peer restarts or is removed before it has sent them. That is usually
// harmless, because the other replicas store the same changes sooner or later, and report them. So
// it is a gap only if some partition has no *witness*: an in-sync replica whose reports have been
// complete since that peer was last heard.
import { performance, sleep } from "@dnd/async";
import { type ChangeMessage, PARTITION_COUNT, type PollChangesResponse } from "@dnd/protocol";
import type { NodeContext } from "../context.ts";
import type { Peer } from "../peer.ts";
import { gatherResponses } from "../peers/gather_responses.ts";
import { ALL_PARTITIONS, PartitionSet } from "../placement/partition_set.ts";

const RETRY_DELAY_MS = 500;

/** How long a new subscription waits for the first response of each responsive peer. */
const START_TIMEOUT_MS = 500;

/** Before that, how long it waits for the members that only the routing table names. */
const MEMBERS_TIMEOUT_MS = 2_000;
const MEMBERS_POLL_INTERVAL_MS = 20;

/** Polling stops this long after the last renewal. */
const LEASE_MS = 60_000;

export interface SubscriptionListener {
  onReports(reports: readonly ChangeMessage[], memberId: string): void;
  /** Some changes may never be reported. */
  onGap(): void;
}

/** What this node knows of one member's reports. */
class Reporter {
  /** The position in its reports. Sequence numbers restart with each epoch. */
  cursor: { epoch: string; afterSequence: number } | undefined;
  /** The time of its last response, or else the time at which polling began. */
  heardAt = performance.now();
  /** Resolves when the first poll has succeeded or failed. */
  firstPoll = Promise.resolve();
  isFailing = false;
  inSync = PartitionSet.of([]);
  /** For each partition, since when the member has been in sync, and its reports complete. */
  readonly reportsSince = new Float64Array(PARTITION_COUNT).fill(Infinity);

  /** Records the partitions that it reports. For those that are new, that counts from `time`. */
  setInSync(inSync: PartitionSet, time: number): void {
    if (Buffer.compare(inSync.toBytes(), this.inSync.toBytes()) !== 0) {
      this.inSync = inSync;
      this.reportsSince.forEach((since, partition) => {
        this.reportsSince[partition] = inSync.has(partition) ? Math.min(since, time) : Infinity;
      });
    }
  }
}

/** Receives the peers' reports from its creation until its lease runs out. It cannot restart. */
export class Subscription {
  /** Resolves once all later reports of the responsive peers will be received. */
  readonly started: Promise<void>;
  readonly #context: Pick<NodeContext, "placement" | "rpc">;
  readonly #listener: SubscriptionListener;
  readonly #createdAt = performance.now();
  readonly #self = new Reporter();
  readonly #peers = new Map<string, Reporter>();
  #hasStarted = false;
  #expiresAt = this.#createdAt + LEASE_MS;

  constructor(context: Pick<NodeContext, "placement" | "rpc">, listener: SubscriptionListener) {
    this.#context = context;
    this.#listener = listener;
    this.#self.setInSync(context.placement.states.inSync, -Infinity);
    this.started = this.#start();
  }

  get isActive(): boolean {
    return performance.now() < this.#expiresAt;
  }

  renew(): void {
    this.#expiresAt = performance.now() + LEASE_MS;
  }

  end(): void {
    this.#expiresAt = -Infinity;
  }

  /** Whether a member was in sync for a partition when it was last heard. */
  isInSync(memberId: string, partition: number): boolean {
    const { self, states } = this.#context.placement;
    const inSync = memberId === self.id ? states.inSync : this.#peers.get(memberId)?.inSync;
    return inSync?.has(partition) === true;
  }

  /** Starts polling new members, even those reported as down, which may still accept writes. */
  membersChanged(): void {
    for (const { id } of this.#context.placement.peers) {
      if (!this.#peers.has(id)) {
        const reporter = new Reporter();
        this.#peers.set(id, reporter);
        reporter.firstPoll = new Promise((onPolled) => void this.#poll(id, reporter, onPolled));
      }
    }
  }

  async #start(): Promise<void> {
    const { placement, rpc } = this.#context;
    this.membersChanged();

    // A node that has just joined has the routing table before it knows the members' addresses.
    const isUnknown = (id: string) => id !== placement.self.id && !this.#peers.has(id);
    const mayWait = () => this.isActive && performance.now() - this.#createdAt < MEMBERS_TIMEOUT_MS;
    while (placement.routingTable.memberIds.some(isUnknown) && mayWait()) {
      await sleep(MEMBERS_POLL_INTERVAL_MS);
    }

    const isAwaited = (peer: Peer) =>
      this.#peers.get(peer.id)?.cursor === undefined && rpc.to(peer).isResponsive;
    const isComplete = () => !placement.livePeers.some(isAwaited);
    if (!isComplete()) {
      const deadline = performance.now() + START_TIMEOUT_MS;
      const firstPolls = [...this.#peers.values()].map(({ firstPoll }) => firstPoll);
      await gatherResponses(firstPolls, {
        isSufficient: isComplete,
        shouldGiveUp: () => performance.now() > deadline || isComplete(),
      });
    }
    this.#hasStarted = true;
  }

  async #poll(id: string, reporter: Reporter, onPolled: () => void): Promise<void> {
    const { placement, rpc } = this.#context;

    while (this.isActive) {
      // Look the peer up for each poll, because it may have moved to another address.
      const peer = placement.findPeer(id);
      if (peer === undefined) {
        this.#peers.delete(id);
        this.#recordLoss(reporter);
        return;
      }

      const subscribedMs = Math.ceil(performance.now() - this.#createdAt);
      const response = await rpc
        .to(peer)
        .call("PollChanges", { ...reporter.cursor, subscribedMs })
        // Ignoring the error is safe: the next poll resumes from the same cursor.
        .catch(() => undefined);

      reporter.isFailing = response === undefined;
      if (response === undefined) {
        await sleep(RETRY_DELAY_MS);
      } else if (this.isActive) {
        this.#receive(reporter, response);
        this.#listener.onReports(response.changes, id);
      }
      onPolled();
    }
  }

  #receive(reporter: Reporter, response: PollChangesResponse): void {
    const { epoch, sequence, hasGap, startsEmpty } = response;
    const now = performance.now();
    this.#self.setInSync(this.#context.placement.states.inSync, now);

    // A first response skips what the peer has stored before. No watcher needs that if the
    // subscription is still starting, and there is none if the peer's reports start with its store.
    const isComplete =
      reporter.cursor === undefined
        ? !this.#hasStarted || startsEmpty
        : reporter.cursor.epoch === epoch;
    if (hasGap) {
      this.#listener.onGap();
    } else if (!isComplete) {
      this.#recordLoss(reporter);
    }

    const inSync = PartitionSet.fromBytes(response.inSyncPartitions);
    reporter.setInSync(inSync, this.#hasStarted ? now : -Infinity);
    reporter.cursor = { epoch, afterSequence: sequence };
    reporter.heardAt = now;
  }

  /** Handles the loss of a member's reports since it was last heard. */
  #recordLoss(lost: Reporter): void {
    lost.setInSync(PartitionSet.of([]), Infinity);
    this.#self.setInSync(this.#context.placement.states.inSync, performance.now());

    const reporters = [this.#self, ...this.#peers.values()].filter(({ isFailing }) => !isFailing);
    const hasWitness = (partition: number) =>
      reporters.some(({ reportsSince }) => (reportsSince[partition] ?? Infinity) <= lost.heardAt);
    if (!ALL_PARTITIONS.every(hasWitness)) {
      this.#listener.onGap();
    }
  }
}
