// The one conversation of an idle node. Once a second it calls one peer, and learns from the
// response whether the peer's port is reachable, what time the peer has, and whether the two differ
// in their replicas, their routing tables or their reports (report_table.ts). Only a difference
// leads to further RPCs.
//
// With one call per second, a node gets round to each peer ever more rarely as the cluster grows.
// Two rules keep a blocked port from going unnoticed for that long:
//
// - In each second of the cluster's time, every member calls the one that is the same number of
//   places after it. Every member is therefore called by some other member once a second.
// - A report that names a new member is passed on at once, as a rumour (Demers et al., "Epidemic
//   Algorithms for Replicated Database Maintenance", 1987). A node that hears of an unreachable
//   member calls it out of turn, because only its own RPCs may open its circuit breaker.
import { EventEmitter } from "node:events";
import { sleep } from "@dnd/async";
import type { Messages, RpcResponse } from "@dnd/protocol";
import { combineDigests } from "../anti_entropy/digests.ts";
import type { NodeContext } from "../context.ts";
import { assessHealth, type ClusterHealth, type MemberReplicas } from "../health.ts";
import type { HintDelivery } from "../hints/delivery.ts";
import type { Peer } from "../peer.ts";
import { PartitionSet } from "../placement/partition_set.ts";
import { MAX_MESSAGE_ENTRIES } from "../rpc/transport.ts";
import type { ReportChange, ReportTable } from "./report_table.ts";

const TURN_INTERVAL_MS = 1_000;

/** A little less than a turn, so that the next turn counts a heartbeat without a response. */
const OVERDUE_MS = 900;

/** A rumour goes to this many random peers, which leaves out about 1% of the members. */
const RUMOUR_FANOUT = 5;
const RUMOUR_INTERVAL_MS = 200;

export interface HeartbeatResult {
  peer: Peer;
  /** The value of `performance.now()` when the heartbeat was sent. */
  sentAt: number;
  /** The peer's wall clock. */
  timeMs: number;
  /** Whether the partitions for which both members accept writes had the same entries. */
  isIdentical: boolean;
}

interface HeartbeatEvents {
  response: [result: HeartbeatResult];
  failure: [peer: Peer];
}

interface Contact {
  /** When the last heartbeat was sent. */
  sentAt: number;
  isInFlight: boolean;
  hasFailed: boolean;
  /** Whether the peer is to be called out of turn. */
  needsCheck: boolean;
}

interface Components {
  reports: ReportTable;
  hintDelivery: HintDelivery;
}

export class Heartbeats extends EventEmitter<HeartbeatEvents> {
  readonly #context: NodeContext;
  readonly #reports: ReportTable;
  readonly #hintDelivery: HintDelivery;
  /** By the id of each live peer. */
  readonly #contacts = new Map<string, Contact>();
  /** The live peers in the order of their ids, beginning after this node. */
  #ring: Peer[] = [];
  #turnTimer: NodeJS.Timeout | undefined;
  #remainingRumours = 0;
  #isSpreading = false;
  #isDiskFull = false;
  #isCheckingDisk = false;
  #isRunning = false;

  constructor(context: NodeContext, { reports, hintDelivery }: Components) {
    super();
    this.#context = context;
    this.#reports = reports;
    this.#hintDelivery = hintDelivery;
  }

  /** The health of the cluster according to the reports. It costs no RPC. */
  get health(): ClusterHealth {
    const { placement } = this.#context;
    this.#updateOwnReport();

    const reachable = new Map<string, MemberReplicas>();
    const reachablePeers = placement.peers.filter((peer) => !this.#isUnreachable(peer));
    for (const { id } of [placement.self, ...reachablePeers]) {
      const report = this.#reports.get(id);
      if (report !== undefined) {
        reachable.set(id, { ...report, inSync: PartitionSet.fromBytes(report.inSyncPartitions) });
      }
    }
    return assessHealth(placement, reachable);
  }

  start(): void {
    this.#isRunning = true;
    this.membersChanged();
    this.#scheduleTurn();
  }

  close(): void {
    this.#isRunning = false;
    clearTimeout(this.#turnTimer);
  }

  /** Calls each peer that has come up. */
  membersChanged(): void {
    const { self, livePeers } = this.#context.placement;
    const sorted = livePeers.toSorted((a, b) => (a.id < b.id ? -1 : 1));
    this.#ring = [
      ...sorted.filter(({ id }) => id > self.id),
      ...sorted.filter(({ id }) => id < self.id),
    ];

    const liveIds = new Set(livePeers.map(({ id }) => id));
    this.#reports.setLivePeers(liveIds);
    for (const id of this.#contacts.keys()) {
      if (!liveIds.has(id)) {
        this.#contacts.delete(id);
      }
    }
    for (const id of liveIds) {
      if (!this.#contacts.has(id)) {
        const contact = { sentAt: -Infinity, isInFlight: false, hasFailed: false };
        this.#contacts.set(id, { ...contact, needsCheck: true });
      }
    }

    this.#updateOwnReport();
    this.#checkPeers();
  }

  /** Serves a peer's heartbeat. It never waits, least of all for the disk. */
  respond(request: Messages["HeartbeatRequest"]): Omit<RpcResponse<"Heartbeat">, "status"> {
    const { map } = this.#context;
    this.#updateOwnReport();
    this.#reactTo(this.#reports.merge(request.reports, performance.now()));

    return {
      timeMs: Math.max(0, Math.floor(map.clock.wallClock())),
      digest: combineDigests(map.digests.partitions, PartitionSet.fromBytes(request.partitions)),
      reports: request.reportsDigest === this.#reports.digest ? [] : this.#reports.all(),
    };
  }

  #scheduleTurn(): void {
    const now = this.#context.map.clock.now();
    // A timer can fire a moment early, which must not repeat the turn.
    const turn = Math.round(now / TURN_INTERVAL_MS) + 1;
    const delayMs = turn * TURN_INTERVAL_MS - now;
    this.#turnTimer = setTimeout(() => this.#takeTurn(turn), delayMs).unref();
  }

  #takeTurn(turn: number): void {
    this.#scheduleTurn();
    void this.#checkDisk();

    const peer = this.#ring[Math.abs(turn) % this.#ring.length];
    if (peer !== undefined) {
      this.#updateOwnReport();
      void this.#send(peer);
      this.#checkPeers();
    }
  }

  /** Calls the peers that cannot wait for their turn, but none more than once a second. */
  #checkPeers(): void {
    const cutoff = performance.now() - OVERDUE_MS;
    for (const peer of this.#ring) {
      const contact = this.#contacts.get(peer.id);
      if (contact?.needsCheck === true && contact.sentAt <= cutoff) {
        void this.#send(peer);
      }
    }
  }

  async #send(peer: Peer): Promise<void> {
    const { map, placement, rpc } = this.#context;
    const contact = this.#contacts.get(peer.id);
    if (!this.#isRunning || contact === undefined || contact.isInFlight) {
      return;
    }

    const { routingTable, self } = placement;
    const shared = routingTable
      .partitionsOf(self.id)
      .intersection(routingTable.partitionsOf(peer.id));
    const request = {
      reports: this.#reports.news().slice(0, MAX_MESSAGE_ENTRIES),
      reportsDigest: this.#reports.digest,
      partitions: shared.toBytes(),
    };
    const sentAt = performance.now();
    contact.sentAt = sentAt;
    contact.isInFlight = true;

    // The circuit breaker keeps the error, and the node reports it as an issue.
    const response = await rpc
      .to(peer)
      .call("Heartbeat", request)
      .catch(() => undefined);
    contact.isInFlight = false;
    contact.hasFailed = response === undefined;
    contact.needsCheck = contact.hasFailed;
    if (!this.#isRunning || this.#contacts.get(peer.id) !== contact) {
      return;
    }

    if (response === undefined) {
      this.#updateOwnReport();
      this.emit("failure", peer);
      return;
    }

    this.#reactTo(this.#reports.merge(response.reports, sentAt));
    const digest = combineDigests(map.digests.partitions, shared);
    const isIdentical = Buffer.compare(digest, response.digest) === 0;
    this.emit("response", { peer, sentAt, timeMs: response.timeMs, isIdentical });
  }

  #isUnreachable(peer: Peer): boolean {
    const contact = this.#contacts.get(peer.id);
    if (contact === undefined || contact.hasFailed) {
      return true;
    }

    const channel = this.#context.rpc.to(peer);
    const isOverdue = contact.isInFlight && performance.now() - contact.sentAt >= OVERDUE_MS;
    return channel.failure !== undefined || (isOverdue && !channel.isResponsive);
  }

  #updateOwnReport(): void {
    const { map, placement } = this.#context;
    const change = this.#reports.setOwn({
      inSyncPartitions: placement.states.inSync.toBytes(),
      isWritable: !this.#isDiskFull && !map.writer.isStalled,
      unreachableIds: placement.peers
        .filter((peer) => this.#isUnreachable(peer))
        .map(({ id }) => id),
      hintedIds: this.#hintDelivery.hintedIds,
    });
    if (change !== undefined) {
      this.#reactTo([change]);
    }
  }

  #reactTo(changes: readonly ReportChange[]): void {
    const selfId = this.#context.placement.self.id;
    const rumours = changes.filter(
      ({ unreachableIds, hintedIds }) => unreachableIds.length + hintedIds.length > 0,
    );
    if (rumours.length === 0) {
      return;
    }

    for (const { memberId, unreachableIds } of rumours) {
      for (const id of unreachableIds) {
        // A link that is broken in one direction is often broken in both.
        const contact = this.#contacts.get(id === selfId ? memberId : id);
        if (contact !== undefined) {
          contact.needsCheck = true;
        }
      }
    }
    this.#checkPeers();
    void this.#spreadRumours();
  }

  async #spreadRumours(): Promise<void> {
    this.#remainingRumours = RUMOUR_FANOUT;
    if (this.#isSpreading) {
      return;
    }

    this.#isSpreading = true;
    while (this.#isRunning && this.#remainingRumours > 0) {
      this.#remainingRumours--;
      const reachable = this.#ring.filter((peer) => !this.#isUnreachable(peer));
      const peer = reachable[Math.floor(Math.random() * reachable.length)];
      if (peer !== undefined) {
        void this.#send(peer);
      }
      await sleep(RUMOUR_INTERVAL_MS);
    }
    this.#isSpreading = false;
  }

  async #checkDisk(): Promise<void> {
    // Checks must not pile up on a stalled disk.
    if (!this.#isCheckingDisk) {
      this.#isCheckingDisk = true;
      // The store reports the error. A disk that cannot be measured takes no writes either.
      this.#isDiskFull = await this.#context.map.disk.isFull().catch(() => true);
      this.#isCheckingDisk = false;
    }
  }
}
