import {
  batched,
  type BatchQueue,
  DEFERRED,
  type ItemResult,
  type Priority,
  type Semaphore,
  withTimeout,
} from "@dnd/async";
import {
  decode,
  encode,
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
import { displayName, type Peer } from "../peer.ts";
import { PartitionSet } from "../placement/partition_set.ts";
import type { Placement } from "../placement/placement.ts";
import type { Quarantine } from "../replica/quarantine.ts";
import { unansweredKeys, unreadableError } from "../replica/read.ts";
import { registerKey } from "../replica/registers.ts";
import type {
  ReadDetail,
  ReadResponse,
  ReplicaResponse,
  VoteResponse,
} from "../replica/replica.ts";
import { drainingError } from "../replica/write.ts";
import { batchPriority, type PeerTransport, priorityOf } from "../rpc/transport.ts";
import { SMALL_VALUE_BYTES } from "../size_classes.ts";
import { CircuitBreaker } from "./circuit_breaker.ts";
import type { HintStore } from "./hint_store.ts";
import type { LatencyTracker } from "./latency_tracker.ts";
import { BUDGETED_RPCS, MessageBudget, type MessageInFlight } from "./message_budget.ts";
import { ReadQueue, type ReplicaReadOptions } from "./read_queue.ts";
import { ENTRY_OVERHEAD_BYTES, entryBytes, type Write, WriteQueue } from "./write_queue.ts";
import { SilenceTimeouts } from "./silence_timeouts.ts";

/** How long an RPC may be silent. One whose bytes keep moving can take much longer. */
export const RPC_TIMEOUT_MS = 5_000;

/** A slower response would say too little about the peer's time. */
const GET_TIME_TIMEOUT_MS = 1_000;

/**
 * How long a peer must be unreachable before quorums stop waiting for it. In a rolling restart, the
 * news that one member is down can arrive before the news that the previous one is back, and a
 * quorum would seem impossible for a moment.
 */
const OUTAGE_CONFIRMATION_MS = 750;

/** The RPCs that a healthy peer completes within milliseconds. */
const FAST_RPCS: ReadonlySet<RpcName> = new Set(["Read", "Replicate", "Paxos", "Heartbeat"]);

interface Origin {
  /** Default: `client`. */
  priority?: Priority | undefined;
}

export interface ChannelOptions {
  placement: Placement;
  transport: PeerTransport;
  events: ReplicationEmitter;
  quarantine: Quarantine;
  hints: HintStore;
  spansRegions?: boolean | undefined;
}

/** Returns the partitions for which the sender of a response was in sync. */
export function inSyncPartitionsOf({ status }: { status?: ReplicaStatus }): PartitionSet {
  return PartitionSet.fromBytes(status?.inSyncPartitions);
}

/**
 * Sends RPCs to one peer. Single-key requests are batched: those that arrive while an RPC of their
 * kind is in flight share the next one, which for a distant peer starts before the response. Each
 * kind has a queue of 100,000 requests or 64 MiB.
 */
export class PeerChannel {
  readonly latency: LatencyTracker;
  readonly budget: MessageBudget = new MessageBudget();
  /** The share of the peer's pacer, according to its last acknowledgement of a write. */
  backgroundShare = 1;
  /** When a part of a large message has last crossed the link, by the monotonic clock. */
  transferredAt: number = -Infinity;
  #peer: Peer;
  readonly #node: ChannelOptions;
  readonly #breaker: CircuitBreaker;
  readonly #timeouts = new SilenceTimeouts();
  readonly #transitMs = () => this.latency.transitMs;
  readonly #writes = new WriteQueue((writes) => this.#sendWrites(writes), this.#transitMs);
  readonly #reads: ReadQueue;
  readonly #enqueuePaxos = this.#createPaxosQueue();
  readonly #enqueueLargePaxos = this.#createPaxosQueue();
  readonly #enqueueTableSync = batched((digests: number[]) => this.#syncIfDifferent(digests));
  /** When gossip reported the peer as down. */
  #downAt: number | undefined;

  constructor(peer: Peer, node: ChannelOptions, probeSlots: Semaphore, latency: LatencyTracker) {
    this.latency = latency;
    this.#breaker = new CircuitBreaker(() => this.#probe(), probeSlots);
    this.#peer = peer;
    this.#node = node;
    this.#reads = new ReadQueue(
      peer.id,
      (request, onProgress) => this.call("Read", request, undefined, RPC_TIMEOUT_MS, onProgress),
      this.#transitMs,
    );
    this.update(peer);
  }

  /** Why the circuit breaker is open. Undefined while it is closed. */
  get failure(): Error | undefined {
    return this.#breaker.failure;
  }

  /** Whether the peer can be expected to respond promptly. */
  get isResponsive(): boolean {
    return this.#breaker.isResponsive;
  }

  /** Whether the peer has lately taken much longer to respond than the others. */
  get isSlow(): boolean {
    return this.latency.isSlow;
  }

  /** Whether the peer has stopped sending the values that are being fetched. */
  get isFetchStalled(): boolean {
    return this.#reads.isStalled;
  }

  /** How far the peer is behind the writes that this node is sending to it. */
  get writeDelayMs(): number {
    return this.#writes.delayMs;
  }

  /** Whether gossip or the circuit breaker has reported an outage for more than a moment. */
  get isKnownUnreachable(): boolean {
    const since = Math.min(this.#downAt ?? Infinity, this.#breaker.openedAt ?? Infinity);
    return performance.now() - since > OUTAGE_CONFIRMATION_MS;
  }

  /** Applies news from gossip. A peer that has come back gets a closed circuit breaker. */
  update(peer: Peer): void {
    if (peer.isAlive && !this.#peer.isAlive) {
      this.#breaker.reset();
    }
    this.#downAt = peer.isAlive ? undefined : (this.#downAt ?? performance.now());
    this.#peer = peer;
  }

  close(): void {
    this.#breaker.stop();
  }

  /** Returns the peer's wall clock. Like a probe, it is sent even while the circuit is open. */
  async getTime(): Promise<number> {
    const timeoutMs = GET_TIME_TIMEOUT_MS + this.latency.connectMs;
    const response = await this.#transmit("GetTime", new Uint8Array(), timeoutMs);
    return decode("GetTimeResponse", response).timeMs;
  }

  /** Tests the link. A failure does not open the circuit, because smaller RPCs may still work. */
  async echo(request: RpcRequest<"Echo">, timeoutMs: number): Promise<void> {
    await this.#transmit("Echo", encode("EchoRequest", request), timeoutMs);
  }

  /**
   * Calls an RPC. If the response shows that the peer has a different routing table, the tables are
   * merged before the response is returned: the peer may know of replicas that a quorum must
   * include.
   *
   * @param onTransfer marks a large transfer, and is called whenever its bytes have moved
   * @throws {DndError} `unreachable` at once while the circuit breaker is open
   * @throws {DndError} `timeout`, by default after 5 s of silence; or what the transport throws
   */
  async call<Name extends RpcName>(
    name: Name,
    request: RpcRequest<Name>,
    signal?: AbortSignal,
    timeoutMs: number = RPC_TIMEOUT_MS,
    onTransfer?: () => void,
  ): Promise<RpcResponse<Name>> {
    const isPaced = priorityOf(name, request) === "paced";
    const { placement, quarantine } = this.#node;
    // Only the requests that carry entries have this field.
    const message = Object.assign({ cleanAtMs: quarantine.cleanAt }, request);
    const isBudgeted = BUDGETED_RPCS.has(name) || (name === "Read" && isPaced);
    let inFlight: MessageInFlight | undefined;
    const transmit = () => {
      const encoded = encode(`${name}Request`, message);
      inFlight = isBudgeted ? this.budget.begin(name, encoded.length) : undefined;
      return this.#transmit(name, encoded, timeoutMs, { signal, isPaced, onTransfer });
    };

    let response: RpcResponse<Name>;
    try {
      // A long poll says little about the peer's health, and has its own retry loop.
      const body =
        name === "PollChanges"
          ? await transmit()
          : await this.#breaker.run(transmit, {
              isFast: FAST_RPCS.has(name) && !isPaced,
              signal,
            });
      response = decode(`${name}Response`, body);
      inFlight?.succeed(body.length, (response as { status?: ReplicaStatus }).status?.serviceMs);
    } catch (error) {
      inFlight?.fail(error);
      throw error;
    }

    // A peer that has not understood a request responds as if it had none of the keys.
    const isIncomplete =
      name === "Read" &&
      unansweredKeys(request as RpcRequest<"Read">, response as RpcResponse<"Read">).length > 0;
    if (isIncomplete) {
      throw new Error(`${displayName(this.#peer)} did not answer every key of a read`);
    }

    const { status, table } = response as { status?: ReplicaStatus; table?: RoutingTableMessage };
    if (table !== undefined) {
      await placement.mergeRoutingTable(table);
    } else if (status !== undefined && status.routingDigest !== placement.routingTable.digest) {
      await withTimeout(this.#enqueueTableSync(status.routingDigest, { signal }), { signal });
    }

    // This follows the exchange, because this node may have learned the purge horizon only now.
    quarantine.checkSource(name, status?.cleanAtMs);
    return response;
  }

  /** Exchanges routing tables with the peer. Both sides save the merged table. */
  async syncRoutingTable(signal?: AbortSignal): Promise<void> {
    const request = { table: this.#node.placement.routingTable.toMessage() };
    await this.call("SyncRoutingTable", request, signal);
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
   * @throws {DndError} `storage-full`, or `storage-failed` if the peer cannot read the key
   * @throws {Error} if the RPC fails, the partition is draining on the peer, or the queue is full
   */
  replicate(entry: Entry, { priority = "client" }: Origin = {}): Promise<ReplicaResponse> {
    if (!this.hasRoomFor(entry)) {
      this.#node.events.emit("rejection", "send-queue-full");
      this.#node.hints.add(this.#peer.id, entry.key);
      const message = `Cannot replicate to ${displayName(this.#peer)}: its send queue is full`;
      return Promise.reject(new Error(message));
    }

    const routingDigest = this.#routingDigestFor(entry);
    const { cleanAt } = this.#node.quarantine;
    return this.#writes.add({ entry, priority, routingDigest, cleanAt });
  }

  /**
   * Waits until the writes sent so far have succeeded or failed. The next request cannot overtake
   * them, so a coordinator reads its own writes from any replica.
   *
   * @param key waits only for this key; default: for all keys
   * @throws the reason of the signal, if it aborts first
   */
  async awaitPendingWrites(key?: string, signal?: AbortSignal): Promise<void> {
    await withTimeout(this.#writes.settled(key), { signal });
  }

  /** Looks a key up. Its value is included only if it is small and newer than the known one. */
  read(
    key: string,
    detail: ReadDetail,
    options: ReplicaReadOptions = {},
    knownVersion = "",
  ): Promise<ReadResponse> {
    const lookup = { key, detail, knownVersion, priority: options.priority };
    return options.requireCaughtUp === true && this.#writes.has(key)
      ? this.awaitPendingWrites(key, options.signal).then(() => this.#reads.lookUp(lookup, options))
      : this.#reads.lookUp(lookup, options);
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
      this.#node.hints.add(this.#peer.id, registerKey(message));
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

  /** Writes go only to live peers, and the routing table can name a member before gossip does. */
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
      // A write queued under an earlier table has not been sent to the replicas added since.
      const { digest } = this.#node.placement.routingTable;
      const routingDigest = writes.every((write) => write.routingDigest === digest)
        ? digest
        : undefined;
      response = await this.call("Replicate", {
        update: { entries },
        priority: batchPriority(writes),
        routingDigest,
        // Behind slow transfers, a write can wait until its key has been deleted and purged.
        cleanAtMs: Math.min(...writes.map(({ cleanAt }) => cleanAt)),
      });
      if (response.status === undefined) {
        throw new Error(`${displayName(this.#peer)} did not acknowledge ${entries.length} writes`);
      }
    } catch (error) {
      entries.forEach(({ key }) => this.#node.hints.add(this.#peer.id, key));
      throw error;
    }

    this.backgroundShare = response.backgroundShare;
    const inSync = inSyncPartitionsOf(response);
    const draining = new Set(response.drainingPartitions);
    const refused = new Set(response.refusedEntries);

    return entries.map(({ key }, position) => {
      const partition = partitionOf(key);
      if (draining.has(partition)) {
        return drainingError(partition);
      }
      if (refused.has(position)) {
        this.#node.hints.add(this.#peer.id, key);
        return response.unreadableEntries.includes(position) ? unreadableError() : diskFullError();
      }
      return { isInSync: inSync.has(partition) };
    });
  }

  async #sendPaxos(messages: PaxosMessage[]): Promise<ItemResult<VoteResponse>[]> {
    const response = await this.call("Paxos", { messages });
    const { votes } = response;
    if (votes.length !== messages.length || votes.every(({ isDeferred }) => isDeferred)) {
      throw new Error(`${displayName(this.#peer)} did not vote on ${messages.length} messages`);
    }

    const inSync = inSyncPartitionsOf(response);
    return messages.map(({ key }, position) => {
      const vote = votes[position] as Vote;
      return vote.isDeferred ? DEFERRED : { vote, isInSync: inSync.has(partitionOf(key)) };
    });
  }

  /** Sends a read of no keys. A peer that is down is not probed, because gossip does that. */
  async #probe(): Promise<boolean> {
    if (!this.#peer.isAlive) {
      return false;
    }
    await this.#transmit("Read", new Uint8Array(), RPC_TIMEOUT_MS);
    return true;
  }

  async #transmit(
    name: RpcName,
    body: Uint8Array,
    timeoutMs: number,
    {
      signal,
      isPaced = false,
      onTransfer,
    }: { signal?: AbortSignal | undefined; isPaced?: boolean; onTransfer?: () => void } = {},
  ): Promise<Uint8Array> {
    const { quarantine, transport, events } = this.#node;
    const peer = this.#peer;
    const startedAt = performance.now();
    let error: Error | undefined;
    let isTransfer = onTransfer !== undefined;
    let receivedBytes = 0;

    try {
      quarantine.checkRpc(name);
      const send = (timeout: AbortSignal, restartTimeout: () => void) => {
        const onProgress = () => {
          isTransfer = true;
          restartTimeout();
          onTransfer?.();
          this.transferredAt = performance.now();
          this.#breaker.reset();
        };
        return transport(peer, { name, body, signal: timeout, onProgress, isPaced });
      };
      const response = await this.#timeouts.run(send, timeoutMs, signal);
      receivedBytes = response.length;
      // Other RPCs wait for an fsync, a scan or the pacer, so their durations are not comparable.
      // Nor is that of a large transfer, which measures its size.
      if ((name === "Read" && !isPaced && !isTransfer) || name === "Heartbeat") {
        this.latency.record(name, startedAt, performance.now());
      }
      return response;
    } catch (cause) {
      error = cause as Error;
      throw cause;
    } finally {
      const durationMs = performance.now() - startedAt;
      events.emit("rpc", { name, peer, durationMs, sentBytes: body.length, receivedBytes, error });
    }
  }
}

function paxosBytes({ key, proposal }: PaxosMessage): number {
  const { entry = { key, version: "" }, attempts = [] } = proposal ?? {};
  return key.length + entryBytes(entry) + attempts.length * ENTRY_OVERHEAD_BYTES;
}
