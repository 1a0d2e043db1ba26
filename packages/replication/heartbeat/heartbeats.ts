// An idle node sends little else than heartbeats. It calls its peers in turn, and learns from
// each response whether the peer's port is reachable, what time the peer has, and whether the two
// differ in their replicas, their routing tables or their reports (peers/report_table.ts). Only a
// difference leads to further RPCs.
//
// Gossip does not notice a broken TCP link, so an idle node finds one only when that peer's turn
// comes. To keep that delay short, a node calls up to five peers per second.
import { EventEmitter } from "node:events";
import { clearInterval, performance, setInterval } from "@dnd/async";
import type { Messages, RpcResponse } from "@dnd/protocol";
import type { NodeContext } from "../context.ts";
import type { HintDelivery } from "../hints/hint_delivery.ts";
import type { Peer } from "../peer.ts";
import type { MemberReplicas } from "../peers/peer_status.ts";
import { inSyncPartitionsOf } from "../peers/remote_replica.ts";
import { PartitionSet } from "../placement/partition_set.ts";
import { combineDigests } from "../replica/digests.ts";
import { LinkMonitor } from "./link_monitor.ts";

const TURN_INTERVAL_MS = 1_000;
const MAX_PEERS_PER_TURN = 5;

export interface HeartbeatResult {
  peer: Peer;
  /** The value of `performance.now()` when the heartbeat was sent. */
  sentAt: number;
  /** The peer's wall clock. */
  timeMs: number;
  /** Whether both members had the same entries in the `shared` partitions. */
  isIdentical: boolean;
  /** The partitions for which both members accept writes. */
  shared: PartitionSet;
  /** The partitions for which the peer is in sync. */
  inSync: PartitionSet;
  /** The hour of the peer's last repair pass, or 0. */
  repairedAt: number;
}

export interface ReachOptions {
  /** Excludes a peer that has been silent for longer than this, even if no RPC has failed yet. */
  maxSilenceMs?: number | undefined;
  /**
   * Includes a peer that has not reported yet, such as one that has just joined, unless this
   * process has seen it down. It counts as writable, and as in sync for no partition.
   */
  includesNewPeers?: boolean | undefined;
}

interface HeartbeatEvents {
  response: [result: HeartbeatResult];
  failure: [peer: Peer];
}

interface Contact {
  readonly peerId: string;
  /** False if this process has seen the peer down before it came up. */
  readonly isNew: boolean;
  /** When the last heartbeat was sent. */
  sentAt: number;
  isInFlight: boolean;
  hasFailed: boolean;
}

export class Heartbeats extends EventEmitter<HeartbeatEvents> {
  readonly links: LinkMonitor;
  readonly #context: NodeContext;
  readonly #hintDelivery: HintDelivery;
  /** The heartbeat state of each live peer, by id. */
  readonly #contacts = new Map<string, Contact>();
  /** The peers that were down at the last change of the members. */
  #downIds = new Set<string>();
  #turnTimer: NodeJS.Timeout | undefined;
  #isDiskFull = false;
  #isCheckingDisk = false;
  #isRunning = false;

  constructor(context: NodeContext, hintDelivery: HintDelivery) {
    super();
    this.links = new LinkMonitor(context);
    this.#context = context;
    this.#hintDelivery = hintDelivery;
  }

  /** What this node and the peers that it reaches have reported, by member id. It costs no RPC. */
  reachableMembers(options: ReachOptions = {}): Map<string, MemberReplicas> {
    const { maxSilenceMs = Infinity, includesNewPeers = false } = options;
    const { placement, rpc, reports } = this.#context;
    this.#updateOwnReport();

    const reachable = new Map<string, MemberReplicas>();
    const reachablePeers = placement.peers.filter(
      (peer) => !this.#isUnreachable(peer) && rpc.to(peer).link.silenceMs <= maxSilenceMs,
    );
    for (const { id } of [placement.self, ...reachablePeers]) {
      const report = reports.get(id);
      if (report !== undefined) {
        reachable.set(id, { ...report, inSync: PartitionSet.fromBytes(report.inSyncPartitions) });
      } else if (includesNewPeers && this.#contacts.get(id)?.isNew === true) {
        reachable.set(id, {
          inSync: PartitionSet.of([]),
          isWritable: true,
          isDiskSlow: false,
          unreachableIds: [],
        });
      }
    }
    return reachable;
  }

  start(): void {
    this.#isRunning = true;
    this.membersChanged();
    this.#turnTimer = setInterval(() => this.#takeTurn(), TURN_INTERVAL_MS).unref();
  }

  close(): void {
    this.#isRunning = false;
    clearInterval(this.#turnTimer);
  }

  /** Sends a heartbeat at once to each peer that has come up, and forgets those that are down. */
  membersChanged(): void {
    const { placement, reports } = this.#context;
    const liveIds = new Set(placement.livePeers.map(({ id }) => id));
    reports.setLivePeers(liveIds);
    this.links.membersChanged();
    placement.retainLivePeers(this.#contacts);
    for (const peerId of [...liveIds].filter((id) => !this.#contacts.has(id))) {
      const isNew = !this.#downIds.has(peerId);
      const contact = { peerId, isNew, sentAt: -Infinity, isInFlight: false, hasFailed: false };
      this.#contacts.set(peerId, contact);
      void this.#send(contact);
    }
    this.#downIds = new Set(placement.peers.filter(({ isAlive }) => !isAlive).map(({ id }) => id));
  }

  /** Serves a peer's heartbeat from memory, so that a stalled disk cannot delay the response. */
  respond(request: Messages["HeartbeatRequest"]): Omit<RpcResponse<"Heartbeat">, "status"> {
    const { map, reports } = this.#context;
    const shared = PartitionSet.fromBytes(request.partitions);
    this.#updateOwnReport();

    return {
      timeMs: Math.max(0, Math.floor(map.clock.wallClock())),
      digest: map.digests ? combineDigests(map.digests.partitions, shared) : new Uint8Array(),
      reports: request.reportsDigest === reports.digest ? [] : reports.all(),
    };
  }

  #takeTurn(): void {
    void this.#checkDisk();
    this.links.dropObsolete();

    const turnsForAllPeers = Math.ceil(this.#context.placement.peers.length / MAX_PEERS_PER_TURN);
    const contacts = [...this.#contacts.values()].filter(({ isInFlight }) => !isInFlight);
    const longestWaiting = contacts
      .filter(({ hasFailed }) => !hasFailed)
      .sort((a, b) => a.sentAt - b.sentAt)
      .slice(0, Math.ceil(this.#contacts.size / turnsForAllPeers));

    // Retry a failed heartbeat in every turn, because the peer is reported as unreachable until one
    // succeeds. That is cheap: while its circuit breaker is open, nothing is sent.
    const failed = contacts.filter(({ hasFailed }) => hasFailed);
    for (const contact of [...longestWaiting, ...failed]) {
      void this.#send(contact);
    }
  }

  async #send(contact: Contact): Promise<void> {
    const { map, placement, rpc, reports } = this.#context;
    const peer = placement.findPeer(contact.peerId);
    if (!this.#isRunning || peer === undefined) {
      return;
    }

    this.#updateOwnReport();
    const { routingTable, self } = placement;
    const shared = routingTable
      .partitionsOf(self.id)
      .intersection(routingTable.partitionsOf(peer.id));
    const request = { reportsDigest: reports.digest, partitions: shared.toBytes() };
    const sentAt = performance.now();
    contact.sentAt = sentAt;
    contact.isInFlight = true;

    // Ignoring the error is safe: the circuit breaker keeps it, and the node reports it as an
    // issue.
    const response = await rpc
      .to(peer)
      .call("Heartbeat", request)
      .catch(() => undefined);
    contact.isInFlight = false;
    contact.hasFailed = response === undefined;
    if (!this.#isRunning || this.#contacts.get(peer.id) !== contact) {
      return;
    }

    if (response === undefined) {
      this.emit("failure", peer);
      return;
    }

    reports.merge(response.reports, sentAt);
    const digest = map.digests && combineDigests(map.digests.partitions, shared);
    const isSameDigest = digest !== undefined && Buffer.compare(digest, response.digest) === 0;
    this.emit("response", {
      peer,
      sentAt,
      timeMs: response.timeMs,
      isIdentical: isSameDigest || shared.isEmpty,
      shared,
      inSync: inSyncPartitionsOf(response),
      repairedAt: response.status?.repairedAt ?? 0,
    });
  }

  #isUnreachable(peer: Peer): boolean {
    const contact = this.#contacts.get(peer.id);
    return (
      contact === undefined ||
      contact.hasFailed ||
      this.#context.rpc.to(peer).link.failure !== undefined
    );
  }

  #updateOwnReport(): void {
    const { map, placement, reports } = this.#context;
    reports.setOwn({
      inSyncPartitions: placement.states.inSync.toBytes(),
      isWritable: !this.#isDiskFull && !map.writer.isHung,
      isDiskSlow: map.writer.isSlow,
      unreachableIds: placement.peers
        .filter((peer) => this.#isUnreachable(peer) || this.links.failureOf(peer) !== undefined)
        .map(({ id }) => id),
      hintedIds: this.#hintDelivery.hintedIds,
    });
  }

  async #checkDisk(): Promise<void> {
    // Run one check at a time, or checks would pile up on a stalled disk.
    if (!this.#isCheckingDisk) {
      this.#isCheckingDisk = true;
      // Count the disk as full if its free space cannot be measured, as it then accepts no writes.
      // The store reports the error itself.
      this.#isDiskFull = await this.#context.map.disk.isFull().catch(() => true);
      this.#isCheckingDisk = false;
    }
  }
}
