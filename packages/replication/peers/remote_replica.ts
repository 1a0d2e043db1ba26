// Another node as a replica. The link delivers its RPCs, and this file keeps them safe: no response
// is used before the routing tables are equal, and no entry moves to or from an outdated store.
import { DndError } from "@dnd/api";
import { batched, type BatchQueue, DEFERRED, type ItemResult, withTimeout } from "@dnd/async";
import {
  type Entry,
  type EntryHeader,
  partitionOf,
  type PaxosMessage,
  type ReplicaStatus,
  type RoutingTableMessage,
  type RpcName,
  type RpcRequest,
  type RpcResponse,
  type Vote,
} from "@dnd/protocol";
import { diskFullError } from "@dnd/store/replica";
import type { ReplicationEmitter } from "../events.ts";
import type { CallOptions, Health, Link } from "../link/link.ts";
import { registerKey } from "../paxos/registers.ts";
import { displayName } from "../peer.ts";
import { PartitionSet } from "../placement/partition_set.ts";
import type { Placement } from "../placement/placement.ts";
import type { Quarantine } from "../replica/quarantine.ts";
import { unansweredKeys, unreadableError } from "../replica/read.ts";
import type {
  ReadDetail,
  ReadResponse,
  ReplicaResponse,
  VoteResponse,
  WriteTerms,
} from "../replica/replica.ts";
import { drainingError } from "../replica/write.ts";
import { batchPriority } from "../rpc/transport.ts";
import { SMALL_VALUE_BYTES } from "../rpc/size_classes.ts";
import { intentsByKey, ReadQueue, type ReplicaReadOptions } from "./read_queue.ts";
import { ENTRY_OVERHEAD_BYTES, entryBytes, type Write, WriteQueue } from "./write_queue.ts";

export interface RemoteReplicaOptions {
  placement: Placement;
  events: ReplicationEmitter;
  quarantine: Quarantine;
  /** Receives the keys that a peer has missed. */
  hints: { add(peerId: string, key: string): void };
}

/** Returns the partitions for which the sender of a response was in sync. */
export function inSyncPartitionsOf({ status }: { status?: ReplicaStatus }): PartitionSet {
  return PartitionSet.fromBytes(status?.inSyncPartitions);
}

/**
 * Single-key requests are batched: those that arrive while an RPC of their kind is in flight share
 * the next one, which for a distant peer starts before the response. Each kind has a queue of
 * 100,000 requests or 64 MiB.
 */
export class RemoteReplica {
  /** The link without its `call`, so that no RPC bypasses the checks in {@linkcode call}. */
  readonly link: Omit<Link, "call">;
  /** The fraction of time that the peer allows background work, as of its last write response. */
  backgroundShare = 1;
  readonly #link: Link;
  readonly #node: RemoteReplicaOptions;
  readonly #transitMs = () => this.#link.latency.transitMs;
  readonly #writes = new WriteQueue((writes) => this.#sendWrites(writes), this.#transitMs);
  readonly #reads: ReadQueue;
  readonly #enqueuePaxos = this.#createPaxosQueue();
  readonly #enqueueLargePaxos = this.#createPaxosQueue();
  readonly #enqueueTableSync = batched((digests: number[]) => this.#syncIfDifferent(digests));

  constructor(link: Link, node: RemoteReplicaOptions) {
    this.link = link;
    this.#link = link;
    this.#node = node;
    this.#reads = new ReadQueue(
      link.peer.id,
      (request, options) => this.call("Read", request, options),
      this.#transitMs,
    );
  }

  get health(): Health {
    return this.#link.health;
  }

  /** Whether the peer is `healthy` or `slow`, so that it is worth waiting for. */
  get isResponsive(): boolean {
    const { health } = this.#link;
    return health === "healthy" || health === "slow";
  }

  /** Whether the peer has stopped sending the values that are being fetched. */
  get isFetchStalled(): boolean {
    return this.#reads.isStalled;
  }

  /** How far the peer is behind the writes that this node is sending to it. */
  get writeDelayMs(): number {
    return this.#writes.delayMs;
  }

  /**
   * Calls an RPC. If the response shows that the peer has a different routing table, the tables are
   * merged before the response is returned: the peer may know of replicas that a quorum must
   * include.
   *
   * @throws {DndError} `unavailable` if either store is outdated; or as {@linkcode Link.call}
   */
  async call<Name extends RpcName>(
    name: Name,
    request: RpcRequest<Name>,
    options: CallOptions = {},
  ): Promise<RpcResponse<Name>> {
    const { placement, quarantine } = this.#node;
    const { signal } = options;
    quarantine.checkRpc(name);
    // Send `repairedAt`, so that the peer can refuse entries from an outdated store. It is encoded
    // only for the requests that carry entries, because the others have no such field.
    const message = Object.assign({ repairedAt: quarantine.repairedAt }, request);
    const response = await this.#link.call<Name>(name, message, options);

    // Reject a read response that does not account for every key. Otherwise a peer that has not
    // understood the request would seem to have none of the keys.
    const isIncomplete =
      name === "Read" &&
      unansweredKeys(request as RpcRequest<"Read">, response as RpcResponse<"Read">).length > 0;
    if (isIncomplete) {
      throw new Error(`${displayName(this.#link.peer)} did not answer every key of a read`);
    }

    const { status, table } = response as { status?: ReplicaStatus; table?: RoutingTableMessage };
    if (table !== undefined) {
      await placement.mergeRoutingTable(table);
    } else if (status !== undefined && status.routingDigest !== placement.routingTable.digest) {
      await withTimeout(this.#enqueueTableSync(status.routingDigest, { signal }), { signal });
    }

    // Check for an outdated peer only after the merge, which may have brought a newer horizon.
    quarantine.checkSource(name, status?.repairedAt);
    return response;
  }

  /** Exchanges routing tables with the peer. Both sides save the merged table. */
  async syncRoutingTable(signal?: AbortSignal): Promise<void> {
    const request = { table: this.#node.placement.routingTable.toMessage() };
    await this.call("SyncRoutingTable", request, { signal });
  }

  /**
   * Exchanges routing tables once for a batch of responses whose routing digests differed, unless
   * the tables have become equal in the meantime.
   */
  async #syncIfDifferent(peerDigests: number[]): Promise<void[]> {
    if (peerDigests.some((digest) => digest !== this.#node.placement.routingTable.digest)) {
      await this.syncRoutingTable();
    }
    return peerDigests.map(() => undefined);
  }

  /** Whether the send queue would accept this write now. */
  hasRoomFor(entry: Entry): boolean {
    return this.#writes.hasRoomFor(entry);
  }

  /**
   * Sends a write, and resolves once the peer has it on disk. A queued write is never dropped. One
   * that does not fit into the queue or onto the disk, or whose RPC fails, leaves a hint.
   *
   * @throws {DndError} `storage-full`, or `storage-failed` if the peer cannot read the key;
   *   `overloaded` if the write has missed its deadline, which is then extended
   * @throws {Error} if the RPC fails, the partition is draining on the peer, or the queue is full
   */
  replicate(entry: Entry, terms: WriteTerms = {}): Promise<ReplicaResponse> {
    const { priority = "client", deadline, isDemoted } = terms;
    if (!this.hasRoomFor(entry)) {
      this.#node.events.emit("rejection", "send-queue-full");
      this.#node.hints.add(this.#link.peer.id, entry.key);
      const message = `Cannot replicate to ${displayName(this.#link.peer)}: its send queue is full`;
      return Promise.reject(new DndError("too-many-requests", message));
    }

    const routingDigest = this.#routingDigestFor(entry);
    const { repairedAt } = this.#node.quarantine;
    return this.#writes.add({ entry, priority, deadline, isDemoted, routingDigest, repairedAt });
  }

  /**
   * Waits until the writes sent so far have succeeded or failed. The next request cannot overtake
   * them, so a list or a count includes this node's writes on any replica.
   */
  awaitPendingWrites(): Promise<void> {
    return this.#writes.settled();
  }

  /** Looks a key up. Its value is included only if it is small and newer than the known one. */
  read(
    key: string,
    detail: ReadDetail,
    options: ReplicaReadOptions = {},
    knownVersion = "",
  ): Promise<ReadResponse> {
    return this.#reads.lookUp({ key, detail, knownVersion, priority: options.priority }, options);
  }

  /** Reads the current entry of a key whose lookup has omitted the value, if the peer still can. */
  fetch(header: EntryHeader, options: ReplicaReadOptions): Promise<Entry | undefined> {
    return this.#reads.fetch(header, options);
  }

  /** Whether the value of this version is on its way from the peer. */
  isFetching(header: EntryHeader): boolean {
    return !this.#reads.isStalled && this.#reads.isFetching(header);
  }

  /** Sends a Prepare or an Accept. One that fails leaves a hint for its register. */
  async vote(message: PaxosMessage): Promise<VoteResponse> {
    const isLarge = paxosBytes(message) > SMALL_VALUE_BYTES;
    try {
      return await (isLarge ? this.#enqueueLargePaxos(message) : this.#enqueuePaxos(message));
    } catch (error) {
      this.#node.hints.add(this.#link.peer.id, registerKey(message));
      throw error;
    }
  }

  #createPaxosQueue(): BatchQueue<PaxosMessage, VoteResponse> {
    return batched((messages: PaxosMessage[]) => this.#sendPaxos(messages), {
      sizeOf: paxosBytes,
      transitMs: this.#transitMs,
      lingers: true,
    });
  }

  /**
   * Returns the routing digest, which tells the peer that this write goes to all replicas. Returns
   * undefined if a replica is down or not yet known to gossip, because the write skips that one.
   */
  #routingDigestFor({ key }: Entry): number | undefined {
    const { placement } = this.#node;
    const replicaIds = placement.routingTable.replicasOf(partitionOf(key));
    const isLive = (id: string) => id === placement.self.id || placement.findPeer(id)?.isAlive;
    return replicaIds.every(isLive) ? placement.routingTable.digest : undefined;
  }

  async #sendWrites(writes: Write[]): Promise<(ReplicaResponse | Error)[]> {
    const entries = writes.map(({ entry }) => entry);
    let response: RpcResponse<"Replicate">;
    try {
      // Send the digest only if every write was queued under the current routing table. An earlier
      // write has missed the replicas added since, so the peer may have to forward it.
      const { digest } = this.#node.placement.routingTable;
      const routingDigest = writes.every((write) => write.routingDigest === digest)
        ? digest
        : undefined;
      response = await this.call("Replicate", {
        update: { entries },
        priority: batchPriority(writes),
        routingDigest,
        deadlines: writes.map(({ deadline }) => deadline?.time ?? 0),
        demotedEntries: writes.flatMap(({ isDemoted }, position) => (isDemoted ? [position] : [])),
        // Send the oldest `repairedAt` at which a write was queued, so that the peer can refuse a
        // write that has waited so long that its key may have been deleted and purged.
        repairedAt: Math.min(...writes.map(({ repairedAt }) => repairedAt)),
      });
      if (response.status === undefined) {
        throw new Error(
          `${displayName(this.#link.peer)} did not acknowledge ${entries.length} writes`,
        );
      }
    } catch (error) {
      entries.forEach(({ key }) => this.#node.hints.add(this.#link.peer.id, key));
      throw error;
    }

    this.backgroundShare = response.backgroundShare;
    const inSync = inSyncPartitionsOf(response);
    const draining = new Set(response.drainingPartitions);
    const refused = new Set(response.refusedEntries);
    const unreadable = new Set(response.unreadableEntries);
    const pending = intentsByKey(response);

    return entries.map(({ key }, position) => {
      const partition = partitionOf(key);
      if (draining.has(partition)) {
        return drainingError(partition);
      }
      if (response.lateEntries.includes(position)) {
        this.#node.hints.add(this.#link.peer.id, key);
        writes[position]?.deadline?.extend(response.timeMs ?? 0);
        return new DndError("overloaded", "the write has arrived after its deadline");
      }
      if (refused.has(position)) {
        this.#node.hints.add(this.#link.peer.id, key);
        return unreadable.has(position) ? unreadableError() : diskFullError();
      }
      return { isInSync: inSync.has(partition), pending: pending?.get(key) };
    });
  }

  async #sendPaxos(messages: PaxosMessage[]): Promise<ItemResult<VoteResponse>[]> {
    const response = await this.call("Paxos", { messages });
    const { votes } = response;
    if (votes.length !== messages.length || votes.every(({ isDeferred }) => isDeferred)) {
      throw new Error(
        `${displayName(this.#link.peer)} did not vote on ${messages.length} messages`,
      );
    }

    const inSync = inSyncPartitionsOf(response);
    return messages.map(({ key }, position) => {
      const vote = votes[position] as Vote;
      return vote.isDeferred ? DEFERRED : { vote, isInSync: inSync.has(partitionOf(key)) };
    });
  }
}

function paxosBytes({ key, proposal }: PaxosMessage): number {
  const { entry = { key, version: "" }, attempts = [], decision } = proposal ?? {};
  const decisionBytes = decision?.length ?? 0;
  return key.length + entryBytes(entry) + attempts.length * ENTRY_OVERHEAD_BYTES + decisionBytes;
}
