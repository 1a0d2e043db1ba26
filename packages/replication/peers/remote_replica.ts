// Another node as a replica. The link delivers its RPCs, and this file keeps them safe: no response
// is used before the routing tables are equal, and no entry moves to or from an outdated store.
import { DndError } from "@dnd/api";
import {
  ask,
  batched,
  type BatchQueue,
  DEFERRED,
  type ItemResult,
  type Recipient,
  withTimeout,
} from "@dnd/async";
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
import { hasPartition, PartitionSet } from "../placement/partition_set.ts";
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
import { drainingError, positionsOf } from "../replica/write.ts";
import { batchPriority } from "../rpc/transport.ts";
import { SMALL_VALUE_BYTES } from "../rpc/size_classes.ts";
import { createOutbox, type LaneOptions } from "./outbox.ts";
import { intentsByKey, type Lookup, ReadQueue, type ReplicaReadOptions } from "./read_queue.ts";
import { ENTRY_OVERHEAD_BYTES, type Write, WriteQueue } from "./write_queue.ts";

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

/** Lookups, writes and votes are batched (outbox.ts). Each queue holds 100,000, or 64 MiB. */
export class RemoteReplica {
  /** The link without its `call`, so that no RPC bypasses the checks in {@linkcode call}. */
  readonly link: Omit<Link, "call">;
  /** The fraction of time that the peer allows background work, as of its last write response. */
  backgroundShare = 1;
  readonly #link: Link;
  readonly #node: RemoteReplicaOptions;
  readonly #writes: WriteQueue;
  readonly #reads: ReadQueue;
  readonly #votes: Record<"small" | "large", BatchQueue<PaxosMessage, VoteResponse>>;
  readonly #enqueueTableSync = batched((digests: number[]) => this.#syncIfDifferent(digests));

  constructor(link: Link, node: RemoteReplicaOptions) {
    this.link = link;
    this.#link = link;
    this.#node = node;

    const outbox = createOutbox(() => link.latency.transitMs);
    this.#reads = new ReadQueue(
      link.peer.id,
      (request, options) => this.call("Read", request, options),
      outbox.small,
    );
    this.#writes = new WriteQueue((writes, lane) => this.#sendWrites(writes, lane), outbox);
    const votesIn = (lane: LaneOptions) =>
      batched((messages: PaxosMessage[]) => this.#sendVotes(messages, lane), {
        ...lane,
        sizeOf: paxosBytes,
      });
    this.#votes = { small: votesIn(outbox.small), large: votesIn(outbox.large) };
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

    if (name === "Read") {
      this.#checkRead(request as RpcRequest<"Read">, response as RpcResponse<"Read">);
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

  /**
   * Rejects a response that does not account for every key, or a peer that has not understood the
   * request would seem to have none of them. One that defers all keys would be repeated forever.
   */
  #checkRead(request: RpcRequest<"Read">, response: RpcResponse<"Read">): void {
    const { length } = response.remainingKeys;
    const defersAll = length > 0 && length >= (request.keys?.length ?? 0);
    if (defersAll || unansweredKeys(request, response).length > 0) {
      throw new Error(`${displayName(this.#link.peer)} did not answer every key of a read`);
    }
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
   * Sends a write, and answers once the peer has it on disk. A queued write is never dropped. One
   * that does not fit into the queue or onto the disk, or whose RPC fails, leaves a hint.
   *
   * It fails as `storage-full`, as `storage-failed` if the peer cannot read the key, or as
   * `overloaded` if it has missed its deadline, which is then extended. It also fails if the RPC
   * does, the partition is draining on the peer, or the queue is full.
   */
  store(entry: Entry, terms: WriteTerms, to: Recipient<ReplicaResponse>): void {
    const { priority = "client", deadline, isDemoted } = terms;
    if (!this.hasRoomFor(entry)) {
      this.#node.events.emit("rejection", "send-queue-full");
      this.#node.hints.add(this.#link.peer.id, entry.key);
      const message = `Cannot replicate to ${displayName(this.#link.peer)}: its send queue is full`;
      to.receive(new DndError("too-many-requests", message));
      return;
    }

    const routingDigest = this.#routingDigestFor(entry);
    const { repairedAt } = this.#node.quarantine;
    this.#writes.add({ entry, priority, deadline, isDemoted, routingDigest, repairedAt }, to);
  }

  /** {@linkcode store}, for a caller that waits for this one peer. */
  replicate(entry: Entry, terms: WriteTerms = {}): Promise<ReplicaResponse> {
    return ask((to) => this.store(entry, terms, to));
  }

  /**
   * Waits until the writes sent so far have succeeded or failed. The next request cannot overtake
   * them, so a list or a count includes this node's writes on any replica.
   */
  awaitPendingWrites(): Promise<void> {
    return this.#writes.settled();
  }

  /** Looks a key up. Its value is included only if it is small and newer than the known one. */
  lookUp(lookup: Lookup, to: Recipient<ReadResponse>): void {
    this.#reads.lookups.send(lookup, to);
  }

  /** {@linkcode lookUp}, for background work that waits for this one peer. */
  read(key: string, detail: ReadDetail): Promise<ReadResponse> {
    return this.#reads.lookups({ key, detail, knownVersion: "", priority: undefined });
  }

  /** Reads the current entry of a key whose lookup has omitted the value, if the peer still can. */
  fetch(header: EntryHeader, options: ReplicaReadOptions): Promise<Entry | undefined> {
    return this.#reads.fetch(header, options);
  }

  /** Whether the value of this version is on its way from the peer. */
  isFetching(header: EntryHeader): boolean {
    return !this.#reads.isStalled && this.#reads.isFetching(header);
  }

  /** Sends a Prepare or an Accept, which is never dropped. One that fails leaves a hint. */
  vote(message: PaxosMessage, to: Recipient<VoteResponse>): void {
    const receive = (outcome: VoteResponse | Error) => {
      if (outcome instanceof Error) {
        this.#node.hints.add(this.#link.peer.id, registerKey(message));
      }
      to.receive(outcome);
    };
    const size = paxosBytes(message) > SMALL_VALUE_BYTES ? "large" : "small";
    this.#votes[size].send(message, { receive });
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

  async #sendWrites(writes: Write[], lane: LaneOptions): Promise<(ReplicaResponse | Error)[]> {
    const entries = writes.map(({ entry }) => entry);
    let response: RpcResponse<"Replicate">;
    try {
      // Send the digest only if every write was queued under the current routing table. An earlier
      // write has missed the replicas added since, so the peer may have to forward it.
      const { digest } = this.#node.placement.routingTable;
      const routingDigest = writes.every((write) => write.routingDigest === digest)
        ? digest
        : undefined;
      const request = {
        update: { entries },
        priority: batchPriority(writes),
        routingDigest,
        deadlines: writes.map(({ deadline }) => deadline?.time ?? 0),
        demotedEntries: positionsOf(writes, ({ isDemoted }) => isDemoted === true),
        // Send the oldest `repairedAt` at which a write was queued, so that the peer can refuse a
        // write that has waited so long that its key may have been deleted and purged.
        repairedAt: Math.min(...writes.map(({ repairedAt }) => repairedAt)),
      };
      response = await this.call("Replicate", request, lane);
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
    const { status, drainingPartitions, lateEntries, refusedEntries, unreadableEntries } = response;
    const pending = intentsByKey(response);

    return entries.map(({ key }, position) => {
      const partition = partitionOf(key);
      if (drainingPartitions.includes(partition)) {
        return drainingError(partition);
      }
      if (lateEntries.includes(position)) {
        this.#node.hints.add(this.#link.peer.id, key);
        writes[position]?.deadline?.extend(response.timeMs ?? 0);
        return new DndError("overloaded", "the write has arrived after its deadline");
      }
      if (refusedEntries.includes(position)) {
        this.#node.hints.add(this.#link.peer.id, key);
        return unreadableEntries.includes(position) ? unreadableError() : diskFullError();
      }
      const isInSync = hasPartition(status.inSyncPartitions, partition);
      return { isInSync, pending: pending?.get(key) };
    });
  }

  async #sendVotes(
    messages: PaxosMessage[],
    lane: LaneOptions,
  ): Promise<ItemResult<VoteResponse>[]> {
    const response = await this.call("Paxos", { messages }, lane);
    const { votes } = response;
    if (votes.length !== messages.length || votes.every(({ isDeferred }) => isDeferred)) {
      throw new Error(
        `${displayName(this.#link.peer)} did not vote on ${messages.length} messages`,
      );
    }

    const covered = response.status?.inSyncPartitions;
    return messages.map(({ key }, position) => {
      const vote = votes[position] as Vote;
      const isInSync = hasPartition(covered, partitionOf(key));
      return vote.isDeferred ? DEFERRED : { vote, isInSync };
    });
  }
}

function paxosBytes({ key, proposal }: PaxosMessage): number {
  const { entry, attempts, decision } = proposal ?? {};
  const valueBytes = (entry?.value?.length ?? 0) + (decision?.length ?? 0);
  return 2 * key.length + valueBytes + (1 + (attempts?.length ?? 0)) * ENTRY_OVERHEAD_BYTES;
}
